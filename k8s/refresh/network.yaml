# The chart adds the rule for the publishers.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: refresh}
spec:
  podSelector: {}
  policyTypes: [Ingress, Egress]
  egress:
    - ports: [{port: 7000}]
      to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: portcullis}}
          podSelector: {matchLabels: {app.kubernetes.io/component: node}}
    - ports: [{port: 53, protocol: UDP}, {port: 53, protocol: TCP}]
