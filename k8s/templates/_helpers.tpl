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
