{{/* The parts that the nodes' pods share with those of the Jobs. */}}

{{- define "chronik.podFields" -}}
{{- $security := dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- /* OpenShift assigns the user and the group, and refuses others. */}}
{{- if not (.Capabilities.APIVersions.Has "security.openshift.io/v1") }}{{ $_ := set $security "fsGroup" 1000 }}{{ end }}
{{- range $name, $value := .Values.podSecurityContext }}{{ $_ := set $security $name $value }}{{ end -}}
securityContext: {{ toJson $security }}
enableServiceLinks: false
imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
volumes:
  # The settings are an annotation, so a pod has those of its own revision. A ConfigMap would change for all at once.
  - name: settings
    downwardAPI:
      items:
        - path: server.properties
          fieldRef: {fieldPath: "metadata.annotations['chronik/settings']"}
  - name: run
    emptyDir: {medium: Memory}
  {{- with .Values.secretName }}
  - name: secrets
    secret: {secretName: {{ quote . }}, defaultMode: 0440}
  {{- end }}
  {{- with (.Values.tls).secretName }}
  - name: tls
    secret: {secretName: {{ quote . }}, defaultMode: 0440}
  {{- end }}
  {{- with (.Values.sasl).secretName }}
  - name: sasl
    secret: {secretName: {{ quote . }}, defaultMode: 0440}
  {{- end }}
{{- end }}

{{/* It ends with volumeMounts, so that the caller can add one. */}}
{{- define "chronik.containerFields" -}}
image: "{{ required "set image.repository to where you have pushed the image" .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
terminationMessagePolicy: FallbackToLogsOnError
volumeMounts:
  - {name: settings, mountPath: /mnt/shared/config, readOnly: true}
  - {name: run, mountPath: /run/chronik}
  {{- if .Values.secretName }}
  - {name: secrets, mountPath: /etc/kafka/secrets, readOnly: true}
  {{- end }}
  {{- if (.Values.tls).secretName }}
  - {name: tls, mountPath: /etc/chronik/tls, readOnly: true}
  {{- end }}
  {{- if (.Values.sasl).secretName }}
  - {name: sasl, mountPath: /etc/chronik/sasl, readOnly: true}
  {{- end }}
{{- end }}

{{/* A Job's pod lacks the nodes' labels, which Services select. A service mesh's sidecar would never end. */}}
{{- define "chronik.jobLabels" -}}
{{ merge (dict "sidecar.istio.io/inject" "false") (.Values.podLabels | default dict) | toJson }}
{{- end }}

{{/* The flags of chronik profile create that log in as admin. */}}
{{- define "chronik.login" -}}
--set security.protocol={{ include "chronik.protocol" . }}
{{- if (.Values.tls).secretName }} --set ssl.truststore.location=/etc/chronik/tls/ca.crt{{ end }}
{{- if (.Values.sasl).secretName }} --set sasl.mechanism=PLAIN --user admin </etc/chronik/sasl/password{{ end }}
{{- end }}

{{/* The variables that follow POD_NAME. */}}
{{- define "chronik.env" -}}
- name: KAFKA_ADVERTISED_LISTENERS
  value: {{ include "chronik.protocol" . }}://$(POD_NAME).{{ include "chronik.domain" . }}:9092
- name: CHRONIK_RAFT_ADDR
  value: $(POD_NAME).{{ include "chronik.domain" . }}:9192
{{- with .Values.env }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/* Shell lines that export the settings which come from files. */}}
{{- define "chronik.exports" -}}
set -e
{{- if (.Values.sasl).secretName }}
password=$(sed 's/[\\"]/\\&/g' /etc/chronik/sasl/password)
: "${password:?the Secret of sasl.secretName needs the key password}"
{{- /* Nodes without certificates and without cluster.secret prove themselves by this username and password. */}}
export CHRONIK_SASL_JAAS_CONFIG="org.apache.kafka.common.security.plain.PlainLoginModule required username=admin password=\"$password\" user_admin=\"$password\";"
{{- /* The chart generates no keys: helm template cannot look up the last ones, and would replace them each time. */}}
{{- range list "cluster.secret" "cluster.previous.secret" "mirror.secret.key" "remote.restore.secret.key" }}
{{- $variable := print "CHRONIK_" (upper . | replace "." "_") }}
if [ -z "${{ $variable }}" ] && [ -e /etc/chronik/sasl/{{ . }} ]; then export {{ $variable }}="$(cat /etc/chronik/sasl/{{ . }})"; fi
{{- end }}
{{- end }}
{{- if .Values.rackLabel }}
export CHRONIK_BROKER_RACK="$(cat /run/chronik/rack)"
{{- end }}
{{- if include "chronik.routed" . }}
KAFKA_ADVERTISED_LISTENERS="$KAFKA_ADVERTISED_LISTENERS,EXTERNAL://{{ .Values.external.host | default "" | lower | replace "{id}" "${POD_NAME##*-}" }}:{{ (.Values.external.gateway).port }}"
{{- else if (.Values.external).type }}
KAFKA_ADVERTISED_LISTENERS="$KAFKA_ADVERTISED_LISTENERS,EXTERNAL://$(cat /run/chronik/address)"
{{- end }}
{{- end }}
