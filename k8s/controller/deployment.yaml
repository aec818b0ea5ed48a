# Only the chart uses this folder. The controller keeps its state in secrets.
apiVersion: apps/v1
kind: Deployment
metadata: {name: controller}
spec:
  replicas: 1
  # Never two at once.
  strategy: {type: Recreate}
  # Longer than a new node may take to copy its replicas.
  progressDeadlineSeconds: 86400
  selector:
    matchLabels: {app.kubernetes.io/component: controller}
  template:
    metadata:
      labels: {app.kubernetes.io/name: portcullis, app.kubernetes.io/component: controller}
    spec:
      serviceAccountName: controller
      automountServiceAccountToken: true
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: controller
          image: portcullis
          command: [portcullis, service, controller]
          args: [--settings=/settings/settings.json, --work-dir=/work, "--http=0.0.0.0:7001"]
          env: [{name: TMPDIR, value: /work}]
          ports: [{name: http, containerPort: 7001}]
          livenessProbe: {httpGet: {path: /livez, port: http}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
          readinessProbe: {httpGet: {path: /readyz, port: http}, periodSeconds: 2, timeoutSeconds: 2}
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            requests: {cpu: 50m, memory: 128Mi}
            limits: {cpu: "1", memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: settings, mountPath: /settings, readOnly: true}
            - {name: work, mountPath: /work}
      volumes:
        - {name: settings, configMap: {name: controller-settings}}
        # In memory, so that no key reaches a disk.
        - {name: work, emptyDir: {medium: Memory, sizeLimit: 64Mi}}
