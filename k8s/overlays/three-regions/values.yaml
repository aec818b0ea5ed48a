# This overlay as values of the Helm chart. Put in the names of the regions.
nodes:
  - {id: 1, region: east}
  - {id: 2, region: west}
  - {id: 3, region: central}
  - {id: 4, region: east}
  - {id: 5, region: west}
