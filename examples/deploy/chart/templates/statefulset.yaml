{{- include "quorumlite.validate" . }}
{{- include "quorumlite.validateUpgrade" . }}
{{- $embedded := .Values.embedded }}
{{- $secrets := include "quorumlite.secrets" . | fromYaml }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels:
    {{- include "quorumlite.labels" . | nindent 4 }}
  {{- if .Values.fleet.enabled }}
  annotations:
    quorumlite/fleet: enabled
  {{- end }}
spec:
  serviceName: {{ .Release.Name }}
  replicas: {{ .Values.replicas }}
  # Start pods in parallel, because the first cannot become ready until the others are running.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- include "quorumlite.selectorLabels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "quorumlite.selectorLabels" . | nindent 8 }}
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with .Values.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- with .Values.serviceAccountName }}
      serviceAccountName: {{ . }}
      {{- else }}
      automountServiceAccountToken: false
      {{- end }}
      enableServiceLinks: false
      # Shutdown waits for in-flight requests, a leadership transfer and the final archive upload.
      terminationGracePeriodSeconds: 60
      securityContext:
        {{- toYaml .Values.podSecurityContext | nindent 8 }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  {{- include "quorumlite.selectorLabels" . | nindent 18 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    {{- include "quorumlite.selectorLabels" . | nindent 20 }}
          {{- end }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              {{- include "quorumlite.selectorLabels" . | nindent 14 }}
      {{- with .Values.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ . }}
        {{- end }}
      {{- end }}
      containers:
        - name: {{ ternary "service" "node" $embedded.enabled }}
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          {{- if not $embedded.enabled }}
          args:
            {{- include "quorumlite.args" . | nindent 12 }}
          {{- else if $embedded.command }}
          command:
            {{- toYaml $embedded.command | nindent 12 }}
          {{- end }}
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            {{- if .Values.fleet.enabled }}
            - name: POD_IP
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            - name: FLEET_PEERS
              valueFrom:
                configMapKeyRef:
                  name: {{ .Release.Name }}
                  key: {{ ternary "fleet-peers.json" "fleet-peers" $embedded.enabled }}
            {{- end }}
            # Lets commands such as `kubectl exec POD -- quorumlite status` find the secret.
            - name: QUORUMLITE_SECRET_FILE
              value: /secrets/cluster/cluster.secret
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
            {{- if $embedded.enabled }}
            - name: HOST
              value: {{ .Values.listenHost | quote }}
            - name: PORT
              value: {{ $embedded.port | quote }}
            - name: OPEN_OPTIONS
              value: {{ mergeOverwrite (include "quorumlite.options" . | fromYaml) $embedded.options | toJson | replace "\"$(FLEET_PEERS)\"" "$(FLEET_PEERS)" | quote }}
            {{- end }}
          {{- with .Values.archive.credentialsSecret }}
          envFrom:
            - secretRef: { name: {{ . | quote }} }
          {{- end }}
          ports:
            - { name: quorumlite, containerPort: 4100 }
            - { name: health, containerPort: 4180 }
            {{- if .Values.gateway.enabled }}
            - { name: gateway, containerPort: {{ .Values.gateway.port }} }
            {{- end }}
            {{- if $embedded.enabled }}
            - { name: http, containerPort: {{ $embedded.port }} }
            {{- end }}
          # /live returns 200 even while the node is waiting for peers or loading its data.
          startupProbe:
            httpGet: { path: /live, port: health }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 60
          livenessProbe:
            httpGet: { path: /live, port: health }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            {{- if $embedded.enabled }}
            httpGet: { path: {{ $embedded.readinessPath | quote }}, port: http }
            {{- else }}
            httpGet: { path: /ready, port: health }
            {{- end }}
            periodSeconds: 2
            timeoutSeconds: 2
          {{- if or $embedded.enabled .Values.gateway.enabled }}
          # A Service briefly keeps sending new connections to a pod after it is deleted. During a
          # rollout, this also gives Services time to add the previous pod. Many Kubernetes versions
          # ignore minReadySeconds with podManagementPolicy: Parallel.
          lifecycle:
            preStop: { sleep: { seconds: 5 } }
          {{- end }}
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
            {{- range $folder, $_ := $secrets }}
            - { name: {{ $folder }}-secret, mountPath: /secrets/{{ $folder }}, readOnly: true }
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - { name: tmp, emptyDir: {} }
        {{- range $folder, $name := $secrets }}
        # 288 is mode 0440. Nodes reject the default, 0644, because it is world-readable.
        - name: {{ $folder }}-secret
          secret: { secretName: {{ $name | quote }}, defaultMode: 288 }
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests: { storage: {{ .Values.storage.size | quote }} }
