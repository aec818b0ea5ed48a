# Only the chart uses this folder. The job reads files from the internet, so it has its own namespace, without the root key.
apiVersion: batch/v1
kind: CronJob
metadata: {name: refresh}
spec:
  schedule: 17 * * * *
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # The next run is the retry. Each refused call counts towards suspending the account.
      backoffLimit: 0
      # One that cannot start must fail, or it would hold all later ones back.
      activeDeadlineSeconds: 21600
      template:
        metadata:
          labels: {app.kubernetes.io/name: portcullis, app.kubernetes.io/component: refresh}
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 65532
            runAsGroup: 65532
            fsGroup: 65532
            seccompProfile: {type: RuntimeDefault}
          containers:
            - name: refresh
              image: portcullis
              command: [portcullis, source, refresh]
              args: [--context=/context/context.json]
              # As under `serve`: it is no error if no source has a URL yet, and the program stops when its input closes.
              env: [{name: PORTCULLIS_SUPERVISED, value: "1"}]
              stdin: true
              terminationMessagePolicy: FallbackToLogsOnError
              resources:
                requests: {cpu: 100m, memory: 256Mi}
                limits: {cpu: "1", memory: 2Gi}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: {drop: [ALL]}
              # The session is stored beside the context, so the secret's files are mounted into a writable folder.
              volumeMounts:
                - {name: context, mountPath: /context}
                - {name: credentials, mountPath: /context/context.json, subPath: context.json, readOnly: true}
                - {name: credentials, mountPath: /context/identity.pem, subPath: identity.pem, readOnly: true}
                - {name: credentials, mountPath: /context/ca.pem, subPath: ca.pem, readOnly: true}
                - {name: credentials, mountPath: /context/revoked.pem, subPath: revoked.pem, readOnly: true}
                - {name: downloads, mountPath: /tmp}
          volumes:
            - {name: context, emptyDir: {medium: Memory, sizeLimit: 16Mi}}
            - {name: credentials, secret: {secretName: refresh, defaultMode: 0440}}
            - {name: downloads, emptyDir: {}}
