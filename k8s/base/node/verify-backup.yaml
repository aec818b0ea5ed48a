# The node writes its backup by itself. This reads every byte of it back.
apiVersion: batch/v1
kind: CronJob
metadata: {name: verify-backup}
spec:
  schedule: 30 3 * * 0
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 1
      # One that cannot be scheduled must fail, or it would hold all later ones back.
      activeDeadlineSeconds: 86400
      template:
        metadata:
          labels: {app.kubernetes.io/name: portcullis, app.kubernetes.io/component: verify-backup}
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 65532
            runAsGroup: 65532
            fsGroup: 65532
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile: {type: RuntimeDefault}
          # Beside its node, since the volume is attached to one machine.
          affinity:
            podAffinity:
              requiredDuringSchedulingIgnoredDuringExecution:
                - topologyKey: kubernetes.io/hostname
                  matchLabelKeys: [portcullis/node]
                  labelSelector:
                    matchExpressions: [{key: app.kubernetes.io/component, operator: In, values: [node]}]
          containers:
            - name: verify
              image: portcullis
              command: [portcullis-node, backup, verify]
              args: [--from=/backup, --key-file=/secrets/root/cluster.key]
              resources:
                requests: {cpu: 100m, memory: 256Mi}
                limits: {cpu: "1", memory: 1Gi}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: {drop: [ALL]}
              volumeMounts:
                - {name: backup, mountPath: /backup, readOnly: true}
                - {name: root-key, mountPath: /secrets/root, readOnly: true}
          volumes:
            - {name: backup, persistentVolumeClaim: {claimName: backup}}
            - {name: root-key, secret: {secretName: root-key, defaultMode: 0440}}
