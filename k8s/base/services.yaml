# Gives each node its name.
apiVersion: v1
kind: Service
metadata:
  name: peers
  labels: {app.kubernetes.io/name: portcullis, app.kubernetes.io/component: peers}
spec:
  clusterIP: None
  # No node becomes ready before it has found the others.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: portcullis, app.kubernetes.io/component: node}
  ports:
    - {name: grpc, port: 7000, targetPort: grpc}
    - {name: http, port: 7001, targetPort: http}
---
# Any node that is ready. Whatever stands in front of it must pass TLS through: the client's certificate says who asks.
apiVersion: v1
kind: Service
metadata:
  name: portcullis
  labels: {app.kubernetes.io/name: portcullis, app.kubernetes.io/component: clients}
spec:
  selector: {app.kubernetes.io/name: portcullis, app.kubernetes.io/component: node}
  ports:
    - {name: grpc, port: 7000, targetPort: grpc}
