# This overlay as values of the Helm chart. Put in the zones, the port's code, and the addresses of its lanes and of the store.
nodes:
  - {id: 1, zone: zone-a}
  - {id: 2, zone: zone-b}
  - {id: 3, zone: zone-c}
  - {id: 4, zone: zone-a}
  - {id: 5, zone: zone-b}
  - {id: 6, zone: zone-c}
  - {id: 7, port: "2404"}
lanes: {cidrs: [198.51.100.0/24]}
s3: {enabled: true, cidrs: [192.0.2.0/24]}
