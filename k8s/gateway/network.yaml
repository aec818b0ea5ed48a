# Internal until you expose it to partners.
apiVersion: v1
kind: Service
metadata: {name: gateway}
spec:
  selector: {app.kubernetes.io/component: gateway}
  ports: [{name: https, port: 443, targetPort: https}]
---
# Add an egress rule for each partner's server and broker. A declaration then cannot send data anywhere else.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: gateway}
spec:
  podSelector: {}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports: [{port: 8443}]
    - ports: [{port: 8081}]
      from:
        - namespaceSelector: {matchLabels: {portcullis/monitoring: "true"}}
  egress:
    - ports: [{port: 7000}]
      to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: portcullis}}
          podSelector: {matchLabels: {app.kubernetes.io/component: node}}
    - ports: [{port: 53, protocol: UDP}, {port: 53, protocol: TCP}]
