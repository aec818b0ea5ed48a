# Internal until you expose it. Keep the client's address when you do (type LoadBalancer with externalTrafficPolicy Local,
# or a proxy and --behind-proxy), because password attempts are limited by address.
apiVersion: v1
kind: Service
metadata: {name: portal}
spec:
  selector: {app.kubernetes.io/component: portal}
  ports: [{name: https, port: 443, targetPort: https}]
---
# Single sign-on needs egress to the provider, here and in the nodes' policy.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: portal}
spec:
  podSelector: {}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports: [{port: 8443}]
    - ports: [{port: 7001}]
      from:
        - namespaceSelector: {matchLabels: {portcullis/monitoring: "true"}}
  egress:
    - ports: [{port: 7000}]
      to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: portcullis}}
          podSelector: {matchLabels: {app.kubernetes.io/component: node}}
    - ports: [{port: 53, protocol: UDP}, {port: 53, protocol: TCP}]
