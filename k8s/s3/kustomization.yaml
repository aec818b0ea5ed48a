# Backups and the audit archive in S3, for every node but the ports. The secret `s3` holds BUCKET, SECOND_BUCKET and the AWS_* variables.
# `ca-certificates.crt` in the config map `s3-ca` replaces the image's public CAs.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources: [network-policy.yaml]
patches:
  - target: {kind: StatefulSet, labelSelector: "!portcullis/port"}
    patch: |
      - {op: test, path: /spec/template/spec/containers/0/args/7, value: --backup-dir=/backup}
      - {op: replace, path: /spec/template/spec/containers/0/args/7, value: "--backup-dir=s3://$(BUCKET)/backups/node-$(NODE)"}
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: "--archive=s3://$(BUCKET)/archive"}
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: "--archive-copy=s3://$(SECOND_BUCKET)/archive"}
      - {op: add, path: /spec/template/spec/containers/0/envFrom/-, value: {secretRef: {name: s3}}}
      - {op: add, path: /spec/template/metadata/labels/portcullis~1s3, value: "true"}
      - {op: remove, path: /spec/template/spec/containers/0/volumeMounts/1}
      - {op: remove, path: /spec/volumeClaimTemplates/1}
      - {op: add, path: /spec/template/spec/volumes/-, value: {name: s3-ca, configMap: {name: s3-ca}}}
      - {op: add, path: /spec/template/spec/containers/0/volumeMounts/-, value: {name: s3-ca, mountPath: /etc/ssl/certs, readOnly: true}}
  - target: {kind: CronJob}
    patch: |
      - {op: replace, path: /spec/jobTemplate/spec/template/spec/containers/0/args/0, value: "--from=s3://$(BUCKET)/backups/node-$(NODE)"}
      - {op: add, path: /spec/jobTemplate/spec/template/spec/containers/0/envFrom, value: [{secretRef: {name: s3}}]}
      - op: add
        path: /spec/jobTemplate/spec/template/spec/containers/0/env
        value: [{name: NODE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['portcullis/node']"}}}]
      - {op: add, path: /spec/jobTemplate/spec/template/metadata/labels/portcullis~1s3, value: "true"}
      - {op: remove, path: /spec/jobTemplate/spec/template/spec/affinity}
      - {op: remove, path: /spec/jobTemplate/spec/template/spec/containers/0/volumeMounts/0}
      - {op: remove, path: /spec/jobTemplate/spec/template/spec/volumes/0}
      - {op: add, path: /spec/jobTemplate/spec/template/spec/volumes/-, value: {name: s3-ca, configMap: {name: s3-ca}}}
      - {op: add, path: /spec/jobTemplate/spec/template/spec/containers/0/volumeMounts/-, value: {name: s3-ca, mountPath: /etc/ssl/certs, readOnly: true}}
