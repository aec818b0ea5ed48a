{{/* The objects of a manifest, as JSON. Takes the root and a path. */}}
{{- define "portcullis.read" -}}
  {{- $objects := list -}}
  {{- range splitList "\n---\n" ((first .).Files.Get (last .) | required (printf "%s is missing" (last .))) -}}
    {{- $objects = append $objects (fromYaml .) -}}
  {{- end -}}
  {{- toJson $objects -}}
{{- end -}}

{{/* Prints an object. Takes its namespace and the object. */}}
{{- define "portcullis.print" -}}
  {{- $_ := set (last .).metadata "namespace" (first .) -}}
  {{- printf "\n---\n%s\n" (toYaml (last .)) -}}
{{- end -}}

{{/* Appends to a list in a map. Takes the map, the key and the items. */}}
{{- define "portcullis.add" -}}
  {{- $_ := set (first .) (index . 1) (concat (get (first .) (index . 1) | default list) (slice . 2)) -}}
{{- end -}}

{{/* Removes an item from a list in a map. Takes the map, the key and the item's name. */}}
{{- define "portcullis.remove" -}}
  {{- $kept := list -}}
  {{- range get (first .) (index . 1) -}}
    {{- if ne .name (last $) }}{{ $kept = append $kept . }}{{ end -}}
  {{- end -}}
  {{- $_ := set (first .) (index . 1) $kept -}}
{{- end -}}

{{/* Replaces an argument of a container. Takes the container, the flag and the new argument, which may be empty. */}}
{{- define "portcullis.replaceFlag" -}}
  {{- $args := list -}}
  {{- range (first .).args -}}
    {{- $args = append $args (ternary (last $) . (hasPrefix (printf "%s=" (index $ 1)) .)) -}}
  {{- end -}}
  {{- $_ := set (first .) "args" (compact $args) -}}
{{- end -}}

{{- define "portcullis.image" -}}
  {{- printf "%s:%s" .Values.image.repository .Values.image.tag -}}
{{- end -}}

{{/* The ids of the core nodes, as JSON. */}}
{{- define "portcullis.cores" -}}
  {{- $ids := list -}}
  {{- range .Values.nodes -}}
    {{- if not .port }}{{ $ids = append $ids (toString (int .id)) }}{{ end -}}
  {{- end -}}
  {{- toJson $ids -}}
{{- end -}}

{{/* The lowest id of a core node. */}}
{{- define "portcullis.lowestCore" -}}
  {{- $lowest := 0 -}}
  {{- range include "portcullis.cores" . | fromJsonArray -}}
    {{- if or (not $lowest) (lt (atoi .) $lowest) }}{{ $lowest = atoi . }}{{ end -}}
  {{- end -}}
  {{- $lowest -}}
{{- end -}}

{{/* A list of CIDRs as the peers of a network policy, as JSON. */}}
{{- define "portcullis.peers" -}}
  {{- $peers := list -}}
  {{- range . }}{{ $peers = append $peers (dict "ipBlock" (dict "cidr" .)) }}{{ end -}}
  {{- toJson $peers -}}
{{- end -}}

{{/* The specification of a volume claim, as JSON. Takes an entry of `volumes`. */}}
{{- define "portcullis.claim" -}}
  {{- $spec := dict "accessModes" (list "ReadWriteOnce") "resources" (dict "requests" (dict "storage" .size)) -}}
  {{- if .class }}{{ $_ := set $spec "storageClassName" .class }}{{ end -}}
  {{- toJson $spec -}}
{{- end -}}

{{/* Selects the machines of a node. Takes a pod's specification and an entry of `nodes`. */}}
{{- define "portcullis.place" -}}
  {{- $node := last . -}}
  {{- $selector := dict -}}
  {{- with $node.region }}{{ $_ := set $selector "topology.kubernetes.io/region" . }}{{ end -}}
  {{- with $node.zone }}{{ $_ := set $selector "topology.kubernetes.io/zone" . }}{{ end -}}
  {{- with $node.port }}{{ $_ := set $selector "portcullis/port" . }}{{ end -}}
  {{- if $selector }}{{ $_ := set (first .) "nodeSelector" $selector }}{{ end -}}
{{- end -}}

{{/* Applies the patches that a kustomization has for an object's kind. Takes the root, the folder and the object. */}}
{{- define "portcullis.patch" -}}
  {{- $path := printf "%s/kustomization.yaml" (index . 1) -}}
  {{- range ((first .).Files.Get $path | required (printf "%s is missing" $path) | fromYaml).patches -}}
    {{- if eq (dig "target" "kind" "" .) (last $).kind -}}
      {{- range fromYamlArray .patch }}{{ include "portcullis.operation" (list (last $) .) }}{{ end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}

{{/* Applies one operation of a JSON patch (RFC 6902), except move and copy. Takes the object and the operation. */}}
{{- define "portcullis.operation" -}}
  {{- $op := last . -}}
  {{- if not (has $op.op (list "add" "remove" "replace" "test")) }}{{ fail (printf "%s: cannot %s" $op.path $op.op) }}{{ end -}}
  {{- $steps := list -}}
  {{- range splitList "/" $op.path | rest }}{{ $steps = append $steps (. | replace "~1" "/" | replace "~0" "~") }}{{ end -}}
  {{- /* A list cannot be changed in place, so the map that holds it is kept. */ -}}
  {{- $at := first . }}{{ $holder := dict }}{{ $key := "" -}}
  {{- range initial $steps -}}
    {{- if kindIs "slice" $at }}{{ $at = index $at (atoi .) }}{{ else }}{{ $holder = $at }}{{ $key = . }}{{ $at = get $at . }}{{ end -}}
  {{- end -}}
  {{- $step := last $steps -}}
  {{- if eq $op.op "test" -}}
    {{- $found := index $at (ternary (atoi $step) $step (kindIs "slice" $at)) -}}
    {{- if not (deepEqual $found $op.value) }}{{ fail (printf "%s is not %v" $op.path $op.value) }}{{ end -}}
  {{- else if kindIs "slice" $at -}}
    {{- $place := ternary (len $at) (atoi $step) (eq $step "-") -}}
    {{- $new := ternary list (list $op.value) (eq $op.op "remove") -}}
    {{- $after := slice $at (ternary $place (add1 $place) (eq $op.op "add")) | default list -}}
    {{- $_ := set $holder $key (concat (slice $at 0 $place | default list) $new $after) -}}
  {{- else if eq $op.op "remove" -}}
    {{- $_ := unset $at $step -}}
  {{- else -}}
    {{- $_ := set $at $step $op.value -}}
  {{- end -}}
{{- end -}}

{{/* The parts that are on, as JSON. Their defaults depend on `administrators`. `issues` says that the controller writes certificates. */}}
{{- define "portcullis.parts" -}}
  {{- $values := .Values -}}
  {{- $founds := not (empty $values.administrators) -}}
  {{- $controller := dig "enabled" $founds $values.controller -}}
  {{- toJson (dict
        "founds" $founds
        "controller" $controller
        "issues" (and $controller (or $founds (not (empty $values.controller.account))))
        "portal" (dig "enabled" $founds $values.portal)
        "portalMetrics" (dig "metrics" $controller $values.portal)
        "gateway" $values.gateway.enabled
        "refresh" (dig "enabled" $founds $values.refresh)) -}}
{{- end -}}

{{- define "portcullis.publicUrl" -}}
  {{- .Values.portal.publicUrl | default (ternary "" "https://localhost:8443" (empty .Values.administrators)) -}}
{{- end -}}

{{/* A node's name in cluster DNS. Takes the root and the id. */}}
{{- define "portcullis.host" -}}
  {{- printf "node-%d-0.peers.%s.svc.cluster.local" (int (last .)) (first .).Release.Namespace -}}
{{- end -}}

{{/* The ids of the nodes that are being restored, as JSON. */}}
{{- define "portcullis.restored" -}}
  {{- $ids := list -}}
  {{- if .Values.restore.from -}}
    {{- $ids = include "portcullis.cores" . | fromJsonArray -}}
    {{- if (include "portcullis.parts" . | fromJson).issues }}{{ $ids = list (include "portcullis.lowestCore" .) }}{{ end -}}
    {{- with .Values.restore.nodes -}}
      {{- $ids = list -}}
      {{- range . }}{{ $ids = append $ids (toString (int .)) }}{{ end -}}
    {{- end -}}
  {{- end -}}
  {{- toJson $ids -}}
{{- end -}}

{{/* An egress rule, as JSON. Takes the CIDRs, of which none means any address, and the TCP ports. */}}
{{- define "portcullis.egress" -}}
  {{- $rule := dict -}}
  {{- range last . }}{{ include "portcullis.add" (list $rule "ports" (dict "port" (int .))) }}{{ end -}}
  {{- with first . }}{{ $_ := set $rule "to" (include "portcullis.peers" . | fromJsonArray) }}{{ end -}}
  {{- toJson $rule -}}
{{- end -}}

{{/* Mounts a volume, read-only, in a pod's first container. Takes the pod's specification, the path and the volume. */}}
{{- define "portcullis.mount" -}}
  {{- include "portcullis.add" (list (first .) "volumes" (last .)) -}}
  {{- include "portcullis.add" (list (first (first .).containers) "volumeMounts" (dict "name" (last .).name "mountPath" (index . 1) "readOnly" true)) -}}
{{- end -}}

{{/* Gives a pod the key service, if there is one. Takes the root and the pod. */}}
{{- define "portcullis.keyService" -}}
  {{- $service := (first .).Values.keyService -}}
  {{- $pod := last . -}}
  {{- with $service.socket -}}
    {{- $volume := deepCopy ($service.volume | default (dict "emptyDir" (dict "medium" "Memory"))) -}}
    {{- include "portcullis.mount" (list $pod.spec (dir .) (set $volume "name" "key-service")) -}}
    {{- $container := first $pod.spec.containers -}}
    {{- /* The controller has the flag in its settings. */ -}}
    {{- if eq (first $container.command) "portcullis-node" }}{{ include "portcullis.add" (list $container "args" (printf "--key-service=%s" .)) }}{{ end -}}
    {{- if $service.container -}}
      {{- $sidecar := merge (deepCopy $service.container) (dict "name" "key-service" "restartPolicy" "Always") -}}
      {{- if not $sidecar.securityContext }}{{ $_ := set $sidecar "securityContext" $container.securityContext }}{{ end -}}
      {{- include "portcullis.add" (list $sidecar "volumeMounts" (dict "name" "key-service" "mountPath" (dir .))) -}}
      {{- include "portcullis.add" (list $pod.spec "initContainers" $sidecar) -}}
      {{- $_ := set $pod.metadata.labels "portcullis/key-service" "true" -}}
    {{- end -}}
  {{- end -}}
{{- end -}}

{{/* The config map with the providers file, as JSON. */}}
{{- define "portcullis.providers" -}}
  {{- $file := dict "providers" .Values.singleSignOn.providers -}}
  {{- with .Values.singleSignOn.caFile }}{{ $_ := set $file "ca_file" . }}{{ end -}}
  {{- toJson (dict "apiVersion" "v1" "kind" "ConfigMap" "metadata" (dict "name" "single-sign-on") "data" (dict "providers.json" (toJson $file))) -}}
{{- end -}}

{{/* Gives a pod the providers file and the files that it names, if there are providers. Takes the root and the pod. */}}
{{- define "portcullis.singleSignOn" -}}
  {{- $values := (first .).Values.singleSignOn -}}
  {{- $pod := last . -}}
  {{- if $values.providers -}}
    {{- $sources := list (dict "configMap" (dict "name" "single-sign-on")) -}}
    {{- /* A node needs no secret unless the providers name an accounts file or a CA. */ -}}
    {{- $optional := eq (first $pod.spec.containers).name "node" -}}
    {{- with $values.secret }}{{ $sources = append $sources (dict "secret" (dict "name" . "optional" $optional)) }}{{ end -}}
    {{- include "portcullis.mount" (list $pod.spec "/single-sign-on" (dict "name" "single-sign-on" "projected" (dict "defaultMode" 0440 "sources" $sources))) -}}
    {{- include "portcullis.add" (list (first $pod.spec.containers) "args" "--oidc-providers=/single-sign-on/providers.json") -}}
    {{- $_ := merge $pod.metadata (dict "annotations" (dict "portcullis/providers" (include "portcullis.providers" (first .) | sha256sum))) -}}
  {{- end -}}
{{- end -}}

{{/* Spreads a pod over the zones only as far as possible, so that a first installation needs no zone labels. Takes the root and the pod's specification. */}}
{{- define "portcullis.relaxZones" -}}
  {{- if (first .).Values.administrators -}}
    {{- range (last .).topologySpreadConstraints }}{{ $_ := set . "whenUnsatisfiable" "ScheduleAnyway" }}{{ end -}}
  {{- end -}}
{{- end -}}
