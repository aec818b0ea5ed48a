apiVersion: apps/v1
kind: StatefulSet
metadata: {name: node}
spec:
  replicas: 1
  serviceName: peers
  # Else one `apply` would restart all nodes at once. The controller, or you, restart one after the other.
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app.kubernetes.io/name: portcullis, app.kubernetes.io/component: node}
  template:
    metadata:
      labels: {app.kubernetes.io/name: portcullis, app.kubernetes.io/component: node, portcullis/role: core}
      annotations: {portcullis/region: local}
    spec:
      automountServiceAccountToken: false
      # The service `portcullis` would set variables that begin as the program's own do.
      enableServiceLinks: false
      # On SIGTERM the node hands its leadership over, lets calls end and flushes, so there is no hook.
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      # By expressions, since kustomize would add the node's number to `matchLabels`.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchExpressions: [{key: app.kubernetes.io/component, operator: In, values: [node]}]
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          # A port's tainted machine is no zone for core nodes.
          nodeTaintsPolicy: Honor
          labelSelector:
            matchExpressions: [{key: app.kubernetes.io/component, operator: In, values: [node]}]
      containers:
        - name: node
          image: portcullis
          command: [portcullis-node]
          args:
            - --node-id=$(NODE)
            - --listen=$(POD).peers.$(NAMESPACE).svc.cluster.local:7000
            - --bind=0.0.0.0:7000
            - --http=0.0.0.0:7001
            - --http-beyond-loopback
            - --region=$(REGION)
            - --data-dir=/data/node
            - --backup-dir=/backup
            - --storage-memory=1024
            - --key-file=/secrets/root/cluster.key
            - --tls-certificate=/secrets/node/tls.crt
            - --tls-key=/secrets/node/tls.key
            - --tls-ca=/trust/ca.pem
            - --tls-crl=/trust/revoked.pem
          envFrom: []
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: NODE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['portcullis/node']"}}}
            - {name: REGION, valueFrom: {fieldRef: {fieldPath: "metadata.annotations['portcullis/region']"}}}
          ports:
            - {name: grpc, containerPort: 7000}
            - {name: http, containerPort: 7001}
          # A node listens once it has replayed its log. Never /readyz for the first two: without a quorum all would be killed.
          startupProbe: {httpGet: {path: /livez, port: http}, periodSeconds: 5, timeoutSeconds: 5, failureThreshold: 360}
          livenessProbe: {httpGet: {path: /livez, port: http}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
          readinessProbe: {httpGet: {path: /readyz, port: http}, periodSeconds: 2, timeoutSeconds: 2, failureThreshold: 3}
          # The node counts its processors by the limit.
          resources:
            requests: {cpu: "4", memory: 8Gi}
            limits: {cpu: "4", memory: 8Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          # No subPath: with one a renewed certificate or revocation list would not arrive.
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: backup, mountPath: /backup}
            - {name: certificate, mountPath: /secrets/node, readOnly: true}
            - {name: root-key, mountPath: /secrets/root, readOnly: true}
            - {name: trust, mountPath: /trust, readOnly: true}
      volumes:
        - {name: certificate, secret: {secretName: node, defaultMode: 0440}}
        - {name: root-key, secret: {secretName: root-key, defaultMode: 0440}}
        - {name: trust, configMap: {name: trust}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 100Gi}}
    - metadata: {name: backup}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 300Gi}}
