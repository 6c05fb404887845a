{{- if (.Values.apply).files }}
{{- $name := include "chronik.name" . }}
{{- $brokers := list }}
{{- range until (int .Values.voters) }}{{ $brokers = append $brokers (printf "%s-%d.%s:9092" $name . (include "chronik.domain" $)) }}{{ end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-apply
  labels: {{ include "chronik.labels" . }}
data: {{ toJson .Values.apply.files }}
---
# This Job makes the cluster match the files after each install and upgrade. It stays for a day, with the plan in its log.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-apply
  labels: {{ include "chronik.labels" . }}
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-delete-policy: before-hook-creation
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels: {{ include "chronik.jobLabels" . }}
      annotations:
        linkerd.io/inject: disabled
    spec:
      restartPolicy: Never
      {{- with .Values.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      automountServiceAccountToken: false
      {{- include "chronik.podFields" . | nindent 6 }}
        - name: files
          configMap: {name: {{ $name }}-apply}
        {{- with .Values.apply.secretName }}
        - name: passwords
          secret: {secretName: {{ quote . }}, defaultMode: 0440}
        {{- end }}
      containers:
        - name: apply
          command:
            - sh
            - -ec
            - |
              {{- with .Values.apply.commandConfig }}
              chronik profile create pod --brokers {{ join "," $brokers }} --command-config {{ squote . }} >/dev/null
              {{- else }}
              chronik profile create pod --brokers {{ join "," $brokers }} {{ include "chronik.login" . }} >/dev/null
              {{- end }}
              apply() { chronik apply /etc/chronik/files --yes {{- if .Values.apply.secretName }} --passwords /etc/chronik/passwords{{ end }} "$@"; }
              {{- if .Release.IsUpgrade }}
              # An upgrade must not wait for a node that is down, unless the files need it.
              if apply "$@"; then exit; fi
              {{- end }}
              chronik cluster health --wait 4m >/dev/null || true
              apply "$@"
            - sh
            {{- range .Values.apply.flags }}
            - {{ quote . }}
            {{- end }}
          env:
            - {name: CHRONIK_PROFILES_FILE, value: /run/chronik/profiles}
          resources:
            requests: {cpu: 10m, memory: 32Mi}
            limits: {cpu: 500m, memory: 512Mi}
          {{- include "chronik.containerFields" . | nindent 10 }}
            - {name: files, mountPath: /etc/chronik/files, readOnly: true}
            {{- if .Values.apply.secretName }}
            - {name: passwords, mountPath: /etc/chronik/passwords, readOnly: true}
            {{- end }}
{{- end }}
