apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [../node]
nameSuffix: "-3"
labels: [{pairs: {portcullis/node: "3"}, includeSelectors: true}]
patches:
  - target: {kind: StatefulSet}
    patch: |
      - {op: replace, path: /spec/template/spec/volumes/0/secret/secretName, value: node-3}
  - target: {kind: CronJob}
    patch: |
      - {op: replace, path: /spec/jobTemplate/spec/template/spec/volumes/0/persistentVolumeClaim/claimName, value: backup-node-3-0}
