# Three voters in three zones of one region.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: portcullis
resources: [../../base, ../../monitoring]
components: [../../first-start]
images: [{name: portcullis, newName: registry.example/portcullis, newTag: 0.1.1}]
