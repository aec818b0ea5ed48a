{{- /* A StatefulSet for each node, and for each core node a job that verifies its backup. */ -}}
{{- $values := .Values -}}
{{- $joiners := toStrings $values.firstStart.join -}}
{{- $members := include "portcullis.cores" . | fromJsonArray -}}
{{- range $joiners }}{{ $members = without $members . }}{{ end -}}
{{- $parts := include "portcullis.parts" . | fromJson -}}

{{- /* During a restore, the controller's ports keep running: they may have what the backups lack. */ -}}
{{- $running := list -}}
{{- range $values.nodes -}}
  {{- if or (not $values.restore.from) (and .port $parts.issues) }}{{ $running = append $running . }}{{ end -}}
{{- end -}}

{{- range $node := $running -}}
  {{- $id := toString (int $node.id) -}}
  {{- $own := dict "portcullis/node" $id -}}
  {{- $labels := deepCopy $own -}}
  {{- if has $id $joiners }}{{ $_ := set $labels "portcullis/joins" "true" }}{{ end -}}
  {{- with $node.port }}{{ $_ := set $labels "portcullis/port" . }}{{ end -}}

  {{- $set := $.Files.Get "base/node/stateful-set.yaml" | fromYaml -}}
  {{- $pod := $set.spec.template -}}
  {{- $container := first $pod.spec.containers -}}

  {{- /* The overlays' own patches come first, and the values then replace their examples. */ -}}
  {{- with $node.port -}}
    {{- include "portcullis.patch" (list $ "overlays/sharded/7" $set) -}}
    {{- include "portcullis.replaceFlag" (list $container "--port-code" (printf "--port-code=%s" .)) -}}
  {{- end -}}
  {{- if has $id (toStrings $values.firstStart.found) -}}
    {{- include "portcullis.patch" (list $ "first-start" $set) -}}
  {{- else if has $id $joiners -}}
    {{- include "portcullis.patch" (list $ "first-start/join" $set) -}}
    {{- include "portcullis.replaceFlag" (list $container "--join" (last $container.args | replace "node-1-0" (printf "node-%s-0" (first $members)))) -}}
  {{- end -}}
  {{- if and $values.s3.enabled (not $node.port) }}{{ include "portcullis.patch" (list $ "s3" $set) }}{{ end -}}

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

  {{- with $node.zone }}{{ include "portcullis.add" (list $container "args" (printf "--zone=%s" .)) }}{{ end -}}
  {{- range $node.servesPorts }}{{ include "portcullis.add" (list $container "args" (printf "--serves-port=%s" .)) }}{{ end -}}
  {{- include "portcullis.add" (concat (list $container "args") $values.node.extraArgs) -}}
  {{- include "portcullis.relaxZones" (list $ $pod.spec) -}}
  {{- include "portcullis.keyService" (list $ $pod) -}}
  {{- include "portcullis.singleSignOn" (list $ $pod) -}}
  {{- if $parts.controller -}}
    {{- /* The controller puts the settings that found or join a cluster there, and reads why a node stopped. */ -}}
    {{- include "portcullis.add" (list $container "envFrom" (dict "configMapRef" (dict "name" (printf "start-%s" $id) "optional" true))) -}}
    {{- $_ := set $container "terminationMessagePolicy" "FallbackToLogsOnError" -}}
  {{- end -}}

  {{- range $set.spec.volumeClaimTemplates -}}
    {{- $_ := set .metadata "labels" $own -}}
    {{- $_ := set . "spec" (include "portcullis.claim" (get $values.volumes .metadata.name) | fromJson) -}}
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
    {{- if $values.s3.enabled }}{{ include "portcullis.patch" (list $ "s3" $job) }}{{ end -}}
    {{- include "portcullis.keyService" (list $ $pod) -}}
    {{- include "portcullis.print" (list $.Release.Namespace $job) -}}
  {{- end -}}
{{- end -}}
