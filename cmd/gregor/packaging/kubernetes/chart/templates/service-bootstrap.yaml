# Unlike the headless Service, this one leads only to pods that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "gregor.name" . }}-bootstrap
  labels:
    {{- include "gregor.labels" . | nindent 4 }}
spec:
  selector:
    {{- include "gregor.selector" . | nindent 4 }}
  ports:
    - {name: client, port: 9092, targetPort: client}
