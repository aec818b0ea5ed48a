apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: nothing-else}
spec:
  podSelector: {}
  policyTypes: [Ingress, Egress]
---
# Witnesses of the audit log need a rule of egress more, and clients outside Kubernetes one of ingress.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: nodes}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/component: node}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports: [{port: 7000}]
      from:
        - podSelector: {matchLabels: {app.kubernetes.io/component: node}}
        - namespaceSelector: {matchLabels: {portcullis/clients: "true"}}
    # Metrics are in the open.
    - ports: [{port: 7001}]
      from:
        - namespaceSelector: {matchLabels: {portcullis/monitoring: "true"}}
  egress:
    - ports: [{port: 7000}]
      to:
        - podSelector: {matchLabels: {app.kubernetes.io/component: node}}
    # To anybody, since a cache of names may run on the machine itself.
    - ports: [{port: 53, protocol: UDP}, {port: 53, protocol: TCP}]
