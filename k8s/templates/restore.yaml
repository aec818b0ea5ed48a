{{- /* The job that makes a plan; or for each restored node, its data volume and a job that fills it. The node's StatefulSet finds the volume by its name. */ -}}
{{- $values := .Values -}}
{{- $restored := include "portcullis.restored" . | fromJsonArray -}}
{{- $nodes := list -}}
{{- range $values.nodes }}{{ if has (toString (int .id)) $restored }}{{ $nodes = append $nodes . }}{{ end }}{{ end -}}
{{- $volume := include "portcullis.claim" $values.volumes.data | fromJson -}}

{{- range $index, $node := $nodes -}}
  {{- $id := toString (int $node.id) -}}
  {{- $verify := $.Files.Get "base/node/verify-backup.yaml" | fromYaml -}}
  {{- if $values.s3.enabled }}{{ include "portcullis.patch" (list $ "s3" $verify) }}{{ end -}}
  {{- $pod := $verify.spec.jobTemplate.spec.template -}}
  {{- $_ := unset $pod.spec "affinity" -}}
  {{- $_ := set $pod.metadata.labels "app.kubernetes.io/component" "restore" -}}
  {{- $container := unset (first $pod.spec.containers) "env" -}}
  {{- $_ := mergeOverwrite $container (dict "name" "restore" "image" (include "portcullis.image" $) "resources" $values.node.resources) -}}
  {{- include "portcullis.remove" (list $container "volumeMounts" "backup") -}}
  {{- include "portcullis.remove" (list $pod.spec "volumes" "backup") -}}
  {{- include "portcullis.add" (list $container "volumeMounts" (dict "name" "data" "mountPath" "/data")) -}}
  {{- $job := dict "apiVersion" "batch/v1" "kind" "Job" "spec" (dict "template" $pod) -}}

  {{- if $values.restore.reason -}}
    {{- /* One pod only, since its log is the plan. */ -}}
    {{- $_ := set $job "metadata" (dict "name" "restore-plan") -}}
    {{- $_ := set $job.spec "backoffLimit" 0 -}}
    {{- $_ := set $container "command" (list "portcullis-node" "restore" "plan") -}}
    {{- include "portcullis.replaceFlag" (list $container "--from" "--scratch=/data/trial") -}}
    {{- $members := list -}}
    {{- range $nodes -}}
      {{- $members = append $members (printf "%d=%s:7000" (int .id) (include "portcullis.host" (list $ .id))) -}}
      {{- if or .region .zone -}}
        {{- include "portcullis.add" (list $container "args" (printf "--site=%d=%s" (int .id) (list (.region | default "local") .zone | compact | join "/"))) -}}
      {{- end -}}
    {{- end -}}
    {{- include "portcullis.add" (concat (list $container "args" (printf "--members=%s" (join "," $members)) (printf "--reason=%s" $values.restore.reason)) $values.restore.planArgs) -}}
    {{- include "portcullis.add" (list $pod.spec "volumes" (dict "name" "data" "ephemeral" (dict "volumeClaimTemplate" (dict "spec" $volume)))) -}}
  {{- else -}}
    {{- $claim := printf "data-node-%s-0" $id -}}
    {{- $metadata := dict "name" $claim "annotations" (dict "helm.sh/resource-policy" "keep") -}}
    {{- include "portcullis.print" (list $.Release.Namespace (dict "apiVersion" "v1" "kind" "PersistentVolumeClaim" "metadata" $metadata "spec" $volume)) -}}

    {{- /* Placed like the nodes, because a volume stays where its first pod ran. */ -}}
    {{- $ofNode := ($.Files.Get "base/node/stateful-set.yaml" | replace "values: [node]" "values: [restore]" | fromYaml).spec.template.spec -}}
    {{- if $values.node.spread }}{{ $_ := merge $pod.spec (pick $ofNode "affinity" "topologySpreadConstraints") }}{{ end -}}
    {{- include "portcullis.relaxZones" (list $ $pod.spec) -}}
    {{- include "portcullis.place" (list $pod.spec $node) -}}

    {{- $_ := set $job "metadata" (dict "name" (printf "restore-%s" $id)) -}}
    {{- $_ := set $job.spec "backoffLimit" 1 -}}
    {{- $_ := set $container "command" (list "portcullis-node" "restore" "apply") -}}
    {{- include "portcullis.replaceFlag" (list $container "--from" "/plan/plan.txt") -}}
    {{- include "portcullis.add" (list $container "args" (printf "--node-id=%s" $id) "--data-dir=/data/node") -}}
    {{- include "portcullis.add" (list $pod.spec "volumes" (dict "name" "data" "persistentVolumeClaim" (dict "claimName" $claim))) -}}
    {{- include "portcullis.mount" (list $pod.spec "/plan" (dict "name" "plan" "configMap" (dict "name" "restore-plan"))) -}}
  {{- end -}}

  {{- range $values.restore.from }}{{ include "portcullis.add" (list $container "args" (printf "--from=%s" .)) }}{{ end -}}
  {{- with $values.restore.claim -}}
    {{- include "portcullis.mount" (list $pod.spec "/old" (dict "name" "old" "persistentVolumeClaim" (dict "claimName" . "readOnly" true))) -}}
  {{- end -}}
  {{- include "portcullis.keyService" (list $ $pod) -}}
  {{- if or (not $values.restore.reason) (eq $index 0) }}{{ include "portcullis.print" (list $.Release.Namespace $job) }}{{ end -}}
{{- end -}}

{{- /* It outlives the restore, so that guards.yaml can refuse the replaced nodes. */ -}}
{{- if and $restored (not $values.restore.reason) (include "portcullis.parts" . | fromJson).issues -}}
  {{- $metadata := dict "name" "restored" "annotations" (dict "helm.sh/resource-policy" "keep") -}}
  {{- $data := dict "lowest" (include "portcullis.lowestCore" .) -}}
  {{- include "portcullis.print" (list .Release.Namespace (dict "apiVersion" "v1" "kind" "ConfigMap" "metadata" $metadata "data" $data)) -}}
{{- end -}}
