{{/* A selector cannot change after the installation, so these labels contain no version. */}}
{{- define "quorumlite.selectorLabels" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "quorumlite.labels" -}}
{{ include "quorumlite.selectorLabels" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end }}

{{/* What follows the name of a pod in its address. It also resolves in other namespaces. */}}
{{- define "quorumlite.podDomain" -}}
{{ .Release.Name }}.{{ .Release.Namespace }}.svc:4100
{{- end }}

{{/* The names of the three pods of each cluster of a fleet, in YAML. */}}
{{- define "quorumlite.clusters" -}}
{{- range until (int (div .Values.replicas 3)) }}
c{{ add1 . }}:
  {{- range untilStep (int (mul . 3)) (int (mul (add1 .) 3)) 1 }}
  - {{ $.Release.Name }}-{{ . }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Refuses an upgrade that would cut databases off. `helm template` cannot look anything up. */}}
{{- define "quorumlite.validateUpgrade" -}}
{{- $v := .Values }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- $before := int .spec.replicas }}
{{- $wasFleet := hasKey (.metadata.annotations | default dict) "quorumlite/fleet" }}
{{- if and $wasFleet (not $v.fleet.enabled) (or (ne $before 3) (ne (int $v.replicas) 3)) }}
{{- fail "fleet.enabled cannot be turned off unless replicas is and stays 3. Drain the other clusters first." }}
{{- else if and $v.fleet.enabled (not $wasFleet) (or (ne $before 3) (ne (int $v.replicas) 3)) }}
{{- fail "Turn fleet.enabled on while replicas is and stays 3. Raise replicas in a later upgrade." }}
{{- else if $wasFleet }}
{{- range untilStep (int (div $v.replicas 3)) (int (div $before 3)) 1 }}
{{- $name := printf "c%d" (add1 .) }}
{{- if not (has $name $v.fleet.drained) }}
{{- fail (printf "This would stop cluster %s. Run `quorumlite fleet drain %s`, and then add it to fleet.drained." $name $name) }}
{{- end }}
{{- end }}
{{- if and (gt (int $v.replicas) $before) $v.fleet.drained }}
{{- fail "Empty fleet.drained when you raise replicas, so that it cannot name a cluster with databases." }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* Refuses values with which the nodes would not start, or could found two clusters. */}}
{{- define "quorumlite.validate" -}}
{{- $v := .Values }}
{{- if not (and $v.image.repository $v.image.tag) }}
{{- fail "Set image.repository and image.tag to the image that you have built." }}
{{- end }}
{{- if not $v.clusterSecret }}
{{- fail "Set clusterSecret to the name of a Secret. Create it with: quorumlite secret cluster.secret && kubectl create secret generic NAME --from-file=cluster.secret" }}
{{- end }}
{{- if and $v.size (lt (int $v.size) (int $v.replicas)) }}
{{- fail "size must not be lower than replicas, because some of the pods could found a second cluster." }}
{{- end }}
{{- if and $v.fleet.enabled (or $v.size (lt (int $v.replicas) 3) (ne (mod $v.replicas 3) 0)) }}
{{- fail "In a fleet, each three pods form a cluster. So replicas has to be a multiple of 3, and size unset." }}
{{- end }}
{{- if and $v.gateway.enabled (eq (empty $v.gateway.tlsSecret) (not $v.gateway.insecure)) }}
{{- fail "The gateway needs either gateway.tlsSecret, or gateway.insecure behind a proxy that ends TLS." }}
{{- end }}
{{- if and (not $v.archive.url) (or $v.archive.keysSecret $v.archive.credentialsSecret) }}
{{- fail "The secrets of the archive are set, but archive.url is not, so nothing would be archived." }}
{{- end }}
{{- if not (has $v.archive.ifExists (list "refuse" "restore" "start-anew")) }}
{{- fail "archive.ifExists has to be refuse, restore or start-anew." }}
{{- end }}
{{- if not (has $v.antiAffinity (list "required" "preferred")) }}
{{- fail "antiAffinity has to be required or preferred." }}
{{- end }}
{{- if and $v.embedded.enabled $v.extraArgs }}
{{- fail "extraArgs is for plain nodes. Give the options of an embedded node in embedded.options." }}
{{- end }}
{{- end }}

{{/* The settings of a node, as the options of open() in YAML. Kubernetes replaces $(POD_NAME). */}}
{{- define "quorumlite.options" -}}
{{- $host := ternary (printf "[%s]" .Values.listenHost) .Values.listenHost (contains ":" .Values.listenHost) -}}
dataDir: /data/node
name: $(POD_NAME)
secret: { file: /secrets/cluster/cluster.secret }
{{- if .Values.fleet.enabled }}
fleet: { peers: $(FLEET_PEERS) }
{{- /* DNS can have the former address of a pod for 30 s, so the node also announces its own. */}}
advertise:
  - "{{ ternary "[$(POD_IP)]" "$(POD_IP)" (contains ":" .Values.listenHost) }}:4100"
  - "$(POD_NAME).{{ include "quorumlite.podDomain" . }}"
{{- else }}
peers: ["{{ .Release.Name }}:4100"]
size: {{ .Values.size | default .Values.replicas | default 1 | int }}
{{- end }}
listen: ["{{ $host }}:4100"]
health: "{{ $host }}:4180"
limits: { memoryBytesMax: {{ mul .Values.memoryMib 1048576 }} }
{{- with .Values.archive }}
{{- if .url }}
archive:
  url: {{ .url | quote }}
  ifExists: {{ .ifExists }}
  {{- if .keysSecret }}
  keys: { file: /secrets/archive/archive.keys }
  {{- end }}
{{- end }}
{{- end }}
{{- with .Values.gateway }}
{{- if .enabled }}
http:
  listen: "{{ $host }}:{{ .port }}"
  {{- if .tlsSecret }}
  tls: { cert: { file: /secrets/tls/tls.crt }, key: { file: /secrets/tls/tls.key } }
  {{- else }}
  insecure: true
  {{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* The same settings as the arguments of `quorumlite start`. */}}
{{- define "quorumlite.args" -}}
{{- $options := include "quorumlite.options" . | fromYaml -}}
- start
- --data={{ $options.dataDir }}
- --name={{ $options.name }}
- --secret={{ $options.secret.file }}
{{- if $options.fleet }}
- --fleet-peers={{ $options.fleet.peers }}
{{- range $options.advertise }}
- --advertise={{ . }}
{{- end }}
{{- else }}
- --peers={{ first $options.peers }}
- --size={{ $options.size }}
{{- end }}
- --listen={{ first $options.listen }}
- --health={{ $options.health }}
- --memory-mib={{ .Values.memoryMib }}
- --json
{{- with $options.archive }}
- {{ printf "--archive=%s" .url | quote }}
- --archive-if-exists={{ .ifExists }}
{{- with .keys }}
- --archive-keys={{ .file }}
{{- end }}
{{- end }}
{{- with $options.http }}
- --http={{ .listen }}
{{- if .tls }}
- --tls-cert={{ .tls.cert.file }}
- --tls-key={{ .tls.key.file }}
{{- else }}
- --insecure
{{- end }}
{{- end }}
{{- range .Values.extraArgs }}
- {{ . | quote }}
{{- end }}
{{- end }}

{{/* The Secrets that a pod mounts, in YAML. The key is the folder below /secrets. */}}
{{- define "quorumlite.secrets" -}}
cluster: {{ .Values.clusterSecret | quote }}
{{- with .Values.archive.keysSecret }}
archive: {{ . | quote }}
{{- end }}
{{- if and .Values.gateway.enabled .Values.gateway.tlsSecret }}
tls: {{ .Values.gateway.tlsSecret | quote }}
{{- end }}
{{- end }}
