{{- /* A StatefulSet for each node, and for each core node a job that verifies its backup. */ -}}
{{- $values := .Values -}}
{{- $joiners := toStrings $values.firstStart.join -}}
{{- $members := include "portcullis.cores" . | fromJsonArray -}}
{{- range $joiners }}{{ $members = without $members . }}{{ end -}}
{{- $s3Backup := "s3://$(BUCKET)/backups/node-$(NODE)" -}}

{{- range $node := ternary $values.nodes list (empty $values.restore.from) -}}
  {{- $id := toString (int $node.id) -}}
  {{- $own := dict "portcullis/node" $id -}}
  {{- $labels := deepCopy $own -}}
  {{- if has $id $joiners }}{{ $_ := set $labels "portcullis/joins" "true" }}{{ end -}}
  {{- with $node.port }}{{ $_ := set $labels "portcullis/port" . }}{{ end -}}

  {{- $set := $.Files.Get "base/node/stateful-set.yaml" | fromYaml -}}
  {{- $pod := $set.spec.template -}}
  {{- $container := first $pod.spec.containers -}}
  {{- $_ := set $set "metadata" (dict "name" (printf "node-%s" $id) "labels" $labels) -}}
  {{- $_ := merge $set.spec.selector.matchLabels $own -}}
  {{- $_ := merge $pod.metadata.labels $own -}}
  {{- $_ := set (first $pod.spec.volumes).secret "secretName" $set.metadata.name -}}
  {{- $_ := set $container "image" (include "portcullis.image" $) -}}
  {{- $_ := set $container "resources" $values.node.resources -}}
  {{- $memory := int $values.node.storageMemory -}}
  {{- include "portcullis.replaceFlag" (list $container "--storage-memory" (ternary (printf "--storage-memory=%d" $memory) "" (gt $memory 0))) -}}
  {{- include "portcullis.place" (list $pod.spec $node) -}}
  {{- with $node.region }}{{ $_ := set $pod.metadata.annotations "portcullis/region" . }}{{ end -}}
  {{- if not $values.node.spread }}{{ $_ := unset (unset $pod.spec "affinity") "topologySpreadConstraints" }}{{ end -}}
  {{- $volumes := list "data" "backup" -}}

  {{- with $node.port -}}
    {{- $volumes = list "data" "spool-a" "spool-b" -}}
    {{- $_ := set $pod.metadata.labels "portcullis/role" "port" -}}
    {{- $_ := unset $pod.spec "topologySpreadConstraints" -}}
    {{- range list "unreachable" "not-ready" -}}
      {{- include "portcullis.add" (list $pod.spec "tolerations" (dict "key" (printf "node.kubernetes.io/%s" .) "operator" "Exists" "effect" "NoExecute")) -}}
    {{- end -}}
    {{- include "portcullis.replaceFlag" (list $container "--backup-dir" (printf "--port-code=%s" .)) -}}
    {{- include "portcullis.remove" (list $container "volumeMounts" "backup") -}}
    {{- range rest $volumes -}}
      {{- include "portcullis.add" (list $container "args" (printf "--spool-dir=/%s/spool" .)) -}}
      {{- include "portcullis.add" (list $container "volumeMounts" (dict "name" . "mountPath" (printf "/%s" .))) -}}
    {{- end -}}
  {{- end -}}

  {{- if has $id (toStrings $values.firstStart.found) -}}
    {{- include "portcullis.add" (list $container "args" "--cluster-id=$(CLUSTER)" "--initial-members=$(MEMBERS)" "--records-groups=2" "--founding-file=/founding/digest") -}}
    {{- include "portcullis.add" (list $container "envFrom" (dict "configMapRef" (dict "name" "founding"))) -}}
    {{- include "portcullis.add" (list $container "volumeMounts" (dict "name" "founding" "mountPath" "/founding" "readOnly" true)) -}}
    {{- include "portcullis.add" (list $pod.spec "volumes" (dict "name" "founding" "configMap" (dict "name" "founding"))) -}}
  {{- else if has $id $joiners -}}
    {{- include "portcullis.add" (list $container "args" (printf "--join=node-%s-0.peers.$(NAMESPACE).svc.cluster.local:7000" (first $members))) -}}
  {{- end -}}

  {{- if and $values.s3.enabled (not $node.port) -}}
    {{- $volumes = list "data" -}}
    {{- include "portcullis.replaceFlag" (list $container "--backup-dir" (printf "--backup-dir=%s" $s3Backup)) -}}
    {{- include "portcullis.add" (list $container "args" "--archive=s3://$(BUCKET)/archive" "--archive-copy=s3://$(SECOND_BUCKET)/archive") -}}
    {{- include "portcullis.remove" (list $container "volumeMounts" "backup") -}}
    {{- include "portcullis.s3" $pod -}}
  {{- end -}}

  {{- with $node.zone }}{{ include "portcullis.add" (list $container "args" (printf "--zone=%s" .)) }}{{ end -}}
  {{- include "portcullis.add" (concat (list $container "args") $values.node.extraArgs) -}}

  {{- $_ := unset $set.spec "volumeClaimTemplates" -}}
  {{- range $volumes -}}
    {{- $metadata := dict "name" . "labels" $own -}}
    {{- $spec := include "portcullis.claim" (get $values.volumes .) | fromJson -}}
    {{- include "portcullis.add" (list $set.spec "volumeClaimTemplates" (dict "metadata" $metadata "spec" $spec)) -}}
  {{- end -}}
  {{- include "portcullis.print" (list $.Release.Namespace $set) -}}

  {{- if not $node.port -}}
    {{- $job := $.Files.Get "base/node/verify-backup.yaml" | fromYaml -}}
    {{- $pod := $job.spec.jobTemplate.spec.template -}}
    {{- $verify := first $pod.spec.containers -}}
    {{- $_ := set $job "metadata" (dict "name" (printf "verify-backup-%s" $id) "labels" $labels) -}}
    {{- $_ := set $job.spec.jobTemplate "metadata" (dict "labels" $own) -}}
    {{- $_ := merge $pod.metadata.labels $own -}}
    {{- $_ := set $verify "image" $container.image -}}
    {{- $_ := set (first $pod.spec.volumes).persistentVolumeClaim "claimName" (printf "backup-node-%s-0" $id) -}}
    {{- if $values.s3.enabled -}}
      {{- $_ := unset $pod.spec "affinity" -}}
      {{- include "portcullis.replaceFlag" (list $verify "--from" (printf "--from=%s" $s3Backup)) -}}
      {{- include "portcullis.add" (list $verify "env" (dict "name" "NODE" "valueFrom" (dict "fieldRef" (dict "fieldPath" "metadata.labels['portcullis/node']")))) -}}
      {{- include "portcullis.remove" (list $verify "volumeMounts" "backup") -}}
      {{- include "portcullis.remove" (list $pod.spec "volumes" "backup") -}}
      {{- include "portcullis.s3" $pod -}}
    {{- end -}}
    {{- include "portcullis.print" (list $.Release.Namespace $job) -}}
  {{- end -}}
{{- end -}}
