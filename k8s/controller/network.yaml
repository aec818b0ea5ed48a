# The chart adds the rule for the API server.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: controller}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/component: controller}
  policyTypes: [Egress]
  egress:
    - ports: [{port: 7000}]
      to:
        - podSelector: {matchLabels: {app.kubernetes.io/component: node}}
    - ports: [{port: 53, protocol: UDP}, {port: 53, protocol: TCP}]
---
# The chart adds the namespaces of the portal, the gateway and the refresh, which may have been created without a label.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: own-clients}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/component: node}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 7000}]
      from:
        - podSelector: {matchLabels: {app.kubernetes.io/component: controller}}
