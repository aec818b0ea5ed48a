# A node without a number; ../1 shows how it gets one.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [stateful-set.yaml, verify-backup.yaml]
