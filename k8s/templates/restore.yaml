{{- /* For each core node, its data volume and a job that fills it. The node's StatefulSet finds the volume by its name. */ -}}
{{- $values := .Values -}}
{{- range $node := $values.nodes -}}
  {{- if and $values.restore.from (not $node.port) -}}
    {{- $id := toString (int $node.id) -}}
    {{- $claim := printf "data-node-%s-0" $id -}}
    {{- $metadata := dict "name" $claim "annotations" (dict "helm.sh/resource-policy" "keep") -}}
    {{- $spec := include "portcullis.claim" $values.volumes.data | fromJson -}}
    {{- include "portcullis.print" (list $.Release.Namespace (dict "apiVersion" "v1" "kind" "PersistentVolumeClaim" "metadata" $metadata "spec" $spec)) -}}

    {{- /* Placed like the nodes, because a volume stays where its first pod ran. */ -}}
    {{- $ofNode := ($.Files.Get "base/node/stateful-set.yaml" | replace "values: [node]" "values: [restore]" | fromYaml).spec.template.spec -}}
    {{- $verify := $.Files.Get "base/node/verify-backup.yaml" | fromYaml -}}
    {{- if $values.s3.enabled }}{{ include "portcullis.patch" (list $ "s3" $verify) }}{{ end -}}
    {{- $pod := $verify.spec.jobTemplate.spec.template -}}
    {{- $_ := unset $pod.spec "affinity" -}}
    {{- if $values.node.spread }}{{ $_ := merge $pod.spec (pick $ofNode "affinity" "topologySpreadConstraints") }}{{ end -}}
    {{- include "portcullis.place" (list $pod.spec $node) -}}
    {{- $_ := set $pod.metadata.labels "app.kubernetes.io/component" "restore" -}}

    {{- $container := unset (first $pod.spec.containers) "env" -}}
    {{- $_ := mergeOverwrite $container (dict "name" "restore" "image" (include "portcullis.image" $) "resources" $values.node.resources) -}}
    {{- $_ := set $container "command" (list "portcullis-node" "restore" "apply") -}}
    {{- include "portcullis.replaceFlag" (list $container "--from" "/plan/plan.txt") -}}
    {{- include "portcullis.add" (list $container "args" (printf "--node-id=%s" $id) "--data-dir=/data/node") -}}
    {{- range $values.restore.from }}{{ include "portcullis.add" (list $container "args" (printf "--from=%s" .)) }}{{ end -}}
    {{- include "portcullis.remove" (list $container "volumeMounts" "backup") -}}
    {{- include "portcullis.remove" (list $pod.spec "volumes" "backup") -}}
    {{- include "portcullis.add" (list $container "volumeMounts" (dict "name" "data" "mountPath" "/data") (dict "name" "plan" "mountPath" "/plan" "readOnly" true)) -}}
    {{- include "portcullis.add" (list $pod.spec "volumes" (dict "name" "data" "persistentVolumeClaim" (dict "claimName" $claim)) (dict "name" "plan" "configMap" (dict "name" "restore-plan"))) -}}
    {{- with $values.restore.claim -}}
      {{- include "portcullis.add" (list $container "volumeMounts" (dict "name" "old" "mountPath" "/old" "readOnly" true)) -}}
      {{- include "portcullis.add" (list $pod.spec "volumes" (dict "name" "old" "persistentVolumeClaim" (dict "claimName" . "readOnly" true))) -}}
    {{- end -}}
    {{- $job := dict "apiVersion" "batch/v1" "kind" "Job" "metadata" (dict "name" (printf "restore-%s" $id)) "spec" (dict "backoffLimit" 1 "template" $pod) -}}
    {{- include "portcullis.print" (list $.Release.Namespace $job) -}}
  {{- end -}}
{{- end -}}
