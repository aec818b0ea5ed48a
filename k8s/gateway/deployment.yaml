apiVersion: apps/v1
kind: Deployment
metadata: {name: gateway}
spec:
  replicas: 2
  selector:
    matchLabels: {app.kubernetes.io/component: gateway}
  template:
    metadata:
      labels: {app.kubernetes.io/name: portcullis, app.kubernetes.io/component: gateway}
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
          labelSelector: {matchLabels: {app.kubernetes.io/component: gateway}}
      containers:
        - name: gateway
          image: portcullis
          command: [portcullis, gateway]
          args:
            - --endpoints=$(ENDPOINTS)
            - --http=0.0.0.0:8081
            - --listen=0.0.0.0:8443
            - --https-certificate=/secrets/https/tls.crt
            - --https-key=/secrets/https/tls.key
            - --secrets=/secrets/interfaces
            - --tls-certificate=/secrets/gateway/tls.crt
            - --tls-key=/secrets/gateway/tls.key
            - --tls-ca=/trust/ca.pem
            - --tls-crl=/trust/revoked.pem
          envFrom: [{configMapRef: {name: gateway}}]
          ports: [{name: https, containerPort: 8443}, {name: http, containerPort: 8081}]
          livenessProbe: {httpGet: {path: /healthz, port: http}, timeoutSeconds: 5, failureThreshold: 6}
          readinessProbe: {httpGet: {path: /readyz, port: http}, periodSeconds: 5, timeoutSeconds: 5}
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
            - {name: certificate, mountPath: /secrets/gateway, readOnly: true}
            - {name: https, mountPath: /secrets/https, readOnly: true}
            - {name: interfaces, mountPath: /secrets/interfaces, readOnly: true}
            - {name: trust, mountPath: /trust, readOnly: true}
      volumes:
        - {name: certificate, secret: {secretName: gateway, defaultMode: 0440}}
        - {name: https, secret: {secretName: https, defaultMode: 0440}}
        - {name: interfaces, secret: {secretName: interfaces, defaultMode: 0440}}
        - {name: trust, configMap: {name: trust}}
        # Drop folders need --folder-root on a volume that all replicas share.
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: gateway}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app.kubernetes.io/component: gateway}}
