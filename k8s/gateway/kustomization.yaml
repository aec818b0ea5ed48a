# The gateway (docs/integrate/gateway.md). It has its own namespace, so that it cannot mount the nodes' root key.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: portcullis-gateway
resources: [namespace.yaml, deployment.yaml, network.yaml]
images: [{name: portcullis, newName: registry.example/portcullis, newTag: 0.1.1}]
configMapGenerator:
  - name: gateway
    literals:
      - ENDPOINTS=node-1-0.peers.portcullis.svc.cluster.local:7000,node-2-0.peers.portcullis.svc.cluster.local:7000,node-3-0.peers.portcullis.svc.cluster.local:7000
