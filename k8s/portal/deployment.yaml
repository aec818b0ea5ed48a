apiVersion: apps/v1
kind: Deployment
metadata: {name: portal}
spec:
  replicas: 2
  selector:
    matchLabels: {app.kubernetes.io/component: portal}
  template:
    metadata:
      labels: {app.kubernetes.io/name: portcullis, app.kubernetes.io/component: portal}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {app.kubernetes.io/component: portal}}
      containers:
        - name: portal
          image: portcullis
          command: [portcullis, portal]
          args:
            - --endpoints=$(ENDPOINTS)
            - --public-url=$(PUBLIC_URL)
            - --listen=0.0.0.0:8443
            - --http=0.0.0.0:7001
            - --http-beyond-loopback
            - --https-certificate=/secrets/https/tls.crt
            - --https-key=/secrets/https/tls.key
            - --cookie-key-file=/secrets/cookie/cookie.key
            - --tls-certificate=/secrets/portal/tls.crt
            - --tls-key=/secrets/portal/tls.key
            - --tls-ca=/trust/ca.pem
            - --tls-crl=/trust/revoked.pem
          envFrom: [{configMapRef: {name: portal}}]
          ports: [{name: https, containerPort: 8443}, {name: http, containerPort: 7001}]
          livenessProbe: {httpGet: {path: /healthz, port: https, scheme: HTTPS}, timeoutSeconds: 5, failureThreshold: 6}
          readinessProbe: {httpGet: {path: /readyz, port: https, scheme: HTTPS}, periodSeconds: 5, timeoutSeconds: 5}
          # Keeps serving until the load balancer has dropped this pod.
          lifecycle: {preStop: {sleep: {seconds: 5}}}
          resources:
            requests: {cpu: 500m, memory: 256Mi}
            limits: {cpu: "2", memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: certificate, mountPath: /secrets/portal, readOnly: true}
            - {name: https, mountPath: /secrets/https, readOnly: true}
            - {name: cookie-key, mountPath: /secrets/cookie, readOnly: true}
            - {name: trust, mountPath: /trust, readOnly: true}
            - {name: uploads, mountPath: /dev/shm}
      volumes:
        - {name: certificate, secret: {secretName: portal, defaultMode: 0440}}
        - {name: https, secret: {secretName: https, defaultMode: 0440}}
        - {name: cookie-key, secret: {secretName: cookie-key, defaultMode: 0440}}
        - {name: trust, configMap: {name: trust}}
        # In memory, so that an uploaded file never reaches a disk.
        - {name: uploads, emptyDir: {medium: Memory, sizeLimit: 256Mi}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: portal}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app.kubernetes.io/component: portal}}
