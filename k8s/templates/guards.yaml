{{- /* Refuses values that would harm what is installed. `helm template` and `helm rollback` look nothing up. */ -}}
{{- $namespace := .Release.Namespace -}}
{{- $parts := include "portcullis.parts" . | fromJson -}}
{{- $hint := "pass the release's --values to every upgrade" -}}

{{- if not (or $parts.founds .Values.controller.account) -}}
  {{- if lookup "v1" "Secret" $namespace "controller" -}}
    {{- fail (printf "administrators: is empty, but the controller founded this cluster; %s" $hint) -}}
  {{- end -}}
  {{- if and (not (hasKey .Values.controller "enabled")) (lookup "apps/v1" "Deployment" $namespace "controller") -}}
    {{- fail (printf "controller.enabled: is not set, but this release has a controller; %s" $hint) -}}
  {{- end -}}
{{- end -}}

{{- with lookup "v1" "ConfigMap" $namespace "restored" -}}
  {{- $lowest := include "portcullis.lowestCore" $ -}}
  {{- if lt (atoi $lowest) (atoi .data.lowest) -}}
    {{- fail (printf "nodes: a restore replaced the core nodes below %s, and node %s would clear everybody who was listed since" .data.lowest $lowest) -}}
  {{- end -}}
{{- end -}}

{{- if and $parts.controller (not .Values.restore.from) -}}
  {{- $named := list -}}
  {{- range .Values.nodes }}{{ $named = append $named (int .id) }}{{ end -}}
  {{- range .Values.removed }}{{ $named = append $named (int .) }}{{ end -}}
  {{- range (lookup "apps/v1" "StatefulSet" $namespace "").items -}}
    {{- $id := trimPrefix "node-" .metadata.name | atoi -}}
    {{- if and $id (not (has $id $named)) (not .metadata.deletionTimestamp) -}}
      {{- fail (printf "nodes: lacks the installed node %d; to delete it, list its id in `removed`" $id) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
