# Three small nodes on the one machine of kind, without the Prometheus operator: for trying.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: portcullis
resources: [../../base]
components: [../../first-start]
images: [{name: portcullis, newTag: 0.1.1}]
patches:
  - target: {kind: StatefulSet}
    patch: |
      - {op: remove, path: /spec/template/spec/affinity}
      - {op: remove, path: /spec/template/spec/topologySpreadConstraints}
      - {op: test, path: /spec/template/spec/containers/0/args/8, value: --storage-memory=1024}
      - {op: remove, path: /spec/template/spec/containers/0/args/8}
      - op: replace
        path: /spec/template/spec/containers/0/resources
        value: {requests: {cpu: 100m, memory: 256Mi}, limits: {cpu: "2", memory: 1Gi}}
      - {op: replace, path: /spec/volumeClaimTemplates/0/spec/resources/requests/storage, value: 5Gi}
      - {op: replace, path: /spec/volumeClaimTemplates/1/spec/resources/requests/storage, value: 5Gi}
