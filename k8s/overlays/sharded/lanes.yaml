# Lanes reach their port's node at the address of its machine, so they need neither cluster DNS nor the link to the core.
apiVersion: v1
kind: Service
metadata:
  name: lanes
  labels: {app.kubernetes.io/name: portcullis, app.kubernetes.io/component: lanes}
spec:
  type: NodePort
  # Only to the pod on that machine, so one service does for all ports.
  externalTrafficPolicy: Local
  # Kubernetes marks the pods of an unreachable machine as not ready, and the machine learns that as its link returns.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: portcullis, app.kubernetes.io/component: node, portcullis/role: port}
  ports:
    - {name: grpc, port: 7000, targetPort: grpc, nodePort: 30700}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: lanes}
spec:
  podSelector:
    matchLabels: {portcullis/role: port}
  policyTypes: [Ingress]
  ingress:
    # Put in the addresses of the lanes.
    - ports: [{port: 7000}]
      from: [{ipBlock: {cidr: 198.51.100.0/24}}]
