# A port: it has two spools, and no replica to back up. Copy this for each port, and put in its code.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [../../../base/node]
nameSuffix: "-7"
labels:
  - {pairs: {portcullis/node: "7"}, includeSelectors: true}
  - {pairs: {portcullis/joins: "true", portcullis/port: "2404"}}
patches:
  - target: {kind: StatefulSet}
    patch: |
      - {op: replace, path: /spec/template/spec/volumes/0/secret/secretName, value: node-7}
      - {op: add, path: /spec/template/spec/nodeSelector, value: {portcullis/port: "2404"}}
      - {op: remove, path: /spec/template/spec/topologySpreadConstraints}
      - {op: add, path: /spec/template/metadata/labels/portcullis~1role, value: port}
      # Without a time limit. By default the pod is deleted after 300 s without a link, and stops when the link returns.
      - op: add
        path: /spec/template/spec/tolerations
        value:
          - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute}
          - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute}
          # The taint that keeps other pods off the port's machines.
          - {key: portcullis/port, operator: Exists, effect: NoSchedule}
      - {op: test, path: /spec/template/spec/containers/0/args/7, value: --backup-dir=/backup}
      - {op: replace, path: /spec/template/spec/containers/0/args/7, value: --port-code=2404}
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --spool-dir=/spool-a/spool}
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --spool-dir=/spool-b/spool}
      - {op: replace, path: /spec/template/spec/containers/0/volumeMounts/1, value: {name: spool-a, mountPath: /spool-a}}
      - {op: add, path: /spec/template/spec/containers/0/volumeMounts/-, value: {name: spool-b, mountPath: /spool-b}}
      - op: replace
        path: /spec/volumeClaimTemplates/1
        value: {metadata: {name: spool-a}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Gi}}}}
      - op: add
        path: /spec/volumeClaimTemplates/-
        value: {metadata: {name: spool-b}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Gi}}}}
  - patch: |
      $patch: delete
      apiVersion: batch/v1
      kind: CronJob
      metadata: {name: verify-backup}
