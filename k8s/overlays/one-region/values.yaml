# This overlay as values of the Helm chart.
nodes: [{id: 1}, {id: 2}, {id: 3}]
