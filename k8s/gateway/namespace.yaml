apiVersion: v1
kind: Namespace
metadata:
  name: portcullis-gateway
  labels: {pod-security.kubernetes.io/enforce: restricted, portcullis/clients: "true"}
