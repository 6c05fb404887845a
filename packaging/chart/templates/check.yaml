{{- if not .Values.skipCheck }}
# This Job fails an upgrade whose image, settings or Secrets cannot work, before any pod is replaced.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "chronik.name" . }}-check
  labels: {{ include "chronik.labels" . }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 280
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels: {{ include "chronik.jobLabels" . }}
      annotations:
        linkerd.io/inject: disabled
        chronik/settings: | {{- include "chronik.settings" . | trim | nindent 10 }}
    spec:
      restartPolicy: Never
      {{- with .Values.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      automountServiceAccountToken: false
      {{- include "chronik.podFields" . | nindent 6 }}
      containers:
        - name: check
          command:
            - sh
            - -c
            - |
              echo rack >/run/chronik/rack
              echo host:9094 >/run/chronik/address
              {{- include "chronik.exports" . | nindent 14 }}
              # An image without this command exits with 2.
              /etc/kafka/docker/run config check --node-id 0 || test $? = 2
          env:
            - {name: POD_NAME, value: {{ include "chronik.name" . }}-0}
            {{- include "chronik.env" . | nindent 12 }}
          resources:
            requests: {cpu: 10m, memory: 32Mi}
            limits: {cpu: 500m, memory: 512Mi}
          {{- include "chronik.containerFields" . | nindent 10 }}
{{- end }}
