apiVersion: v1
kind: Service
metadata:
  name: {{ include "gregor.name" . }}
  labels:
    {{- include "gregor.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # The nodes must find each other before they are ready, and one that is catching up may already lead partitions.
  publishNotReadyAddresses: true
  selector:
    {{- include "gregor.selector" . | nindent 4 }}
  ports:
    - {name: client, port: 9092, targetPort: client}
    - {name: internal, port: 9093, targetPort: internal}
    - {name: metrics, port: 9404, targetPort: metrics}
