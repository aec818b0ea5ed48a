apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: s3}
spec:
  podSelector:
    matchLabels: {portcullis/s3: "true"}
  policyTypes: [Egress]
  egress:
    # Put in the addresses of the object store.
    - ports: [{port: 443}]
      to: [{ipBlock: {cidr: 192.0.2.0/24}}]
    - ports: [{port: 53, protocol: UDP}, {port: 53, protocol: TCP}]
