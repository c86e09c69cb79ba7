# Generated from the chart with replicas=3; see docs/operations/kubernetes.md.
---
# Source: gregor/templates/poddisruptionbudget.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: gregor
  labels:
    app.kubernetes.io/name: gregor
    app.kubernetes.io/instance: "gregor"
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: gregor
      app.kubernetes.io/instance: "gregor"
---
# Source: gregor/templates/configmap.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: gregor
  labels:
    app.kubernetes.io/name: gregor
    app.kubernetes.io/instance: "gregor"
data:
  gregor-0.properties: |
    config.providers=env,dir
    config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
    config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider
    node.id=0
    log.dirs=/var/lib/kafka/data/gregor
    listeners=CLIENT://:9092,INTERNAL://:9093
    advertised.listeners=CLIENT://gregor-0.gregor.${env:POD_NAMESPACE}.svc.cluster.local:9092,INTERNAL://gregor-0.gregor.${env:POD_NAMESPACE}.svc.cluster.local:9093
    listener.security.protocol.map=CLIENT:PLAINTEXT,INTERNAL:PLAINTEXT
    inter.broker.listener.name=INTERNAL
    gregor.metrics.listener=:9404
    gregor.cluster=\
      gregor-0.gregor.${env:POD_NAMESPACE}.svc.cluster.local:9093,\
      gregor-1.gregor.${env:POD_NAMESPACE}.svc.cluster.local:9093,\
      gregor-2.gregor.${env:POD_NAMESPACE}.svc.cluster.local:9093
  gregor-1.properties: |
    config.providers=env,dir
    config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
    config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider
    node.id=1
    log.dirs=/var/lib/kafka/data/gregor
    listeners=CLIENT://:9092,INTERNAL://:9093
    advertised.listeners=CLIENT://gregor-1.gregor.${env:POD_NAMESPACE}.svc.cluster.local:9092,INTERNAL://gregor-1.gregor.${env:POD_NAMESPACE}.svc.cluster.local:9093
    listener.security.protocol.map=CLIENT:PLAINTEXT,INTERNAL:PLAINTEXT
    inter.broker.listener.name=INTERNAL
    gregor.metrics.listener=:9404
    gregor.cluster=\
      gregor-0.gregor.${env:POD_NAMESPACE}.svc.cluster.local:9093,\
      gregor-1.gregor.${env:POD_NAMESPACE}.svc.cluster.local:9093,\
      gregor-2.gregor.${env:POD_NAMESPACE}.svc.cluster.local:9093
  gregor-2.properties: |
    config.providers=env,dir
    config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
    config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider
    node.id=2
    log.dirs=/var/lib/kafka/data/gregor
    listeners=CLIENT://:9092,INTERNAL://:9093
    advertised.listeners=CLIENT://gregor-2.gregor.${env:POD_NAMESPACE}.svc.cluster.local:9092,INTERNAL://gregor-2.gregor.${env:POD_NAMESPACE}.svc.cluster.local:9093
    listener.security.protocol.map=CLIENT:PLAINTEXT,INTERNAL:PLAINTEXT
    inter.broker.listener.name=INTERNAL
    gregor.metrics.listener=:9404
    gregor.cluster=\
      gregor-0.gregor.${env:POD_NAMESPACE}.svc.cluster.local:9093,\
      gregor-1.gregor.${env:POD_NAMESPACE}.svc.cluster.local:9093,\
      gregor-2.gregor.${env:POD_NAMESPACE}.svc.cluster.local:9093
---
# Source: gregor/templates/service.yaml
apiVersion: v1
kind: Service
metadata:
  name: gregor
  labels:
    app.kubernetes.io/name: gregor
    app.kubernetes.io/instance: "gregor"
spec:
  clusterIP: None
  # The nodes must find each other before they are ready, and one that is catching up may already lead partitions.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: gregor
    app.kubernetes.io/instance: "gregor"
  ports:
    - {name: client, port: 9092, targetPort: client}
    - {name: internal, port: 9093, targetPort: internal}
    - {name: metrics, port: 9404, targetPort: metrics}
---
# Source: gregor/templates/statefulset.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: gregor
  labels:
    app.kubernetes.io/name: gregor
    app.kubernetes.io/instance: "gregor"
spec:
  replicas: 3
  serviceName: gregor
  # No node is ready before the others run, so an ordered start would never end. Updates still go one by one.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  minReadySeconds: 10
  selector:
    matchLabels:
      app.kubernetes.io/name: gregor
      app.kubernetes.io/instance: "gregor"
  template:
    metadata:
      labels:
        app.kubernetes.io/instance: gregor
        app.kubernetes.io/name: gregor
      annotations:
        checksum/config: 414b9ad563412a6892c1c87e29d137cfc38cdc2eac77271dc31cf86ac8016f11
    spec:
      automountServiceAccountToken: false
      # Otherwise each Service of the namespace adds variables, such as GREGOR_PORT, that look like settings.
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1000
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: gregor
                  app.kubernetes.io/instance: "gregor"
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: gregor
                    app.kubernetes.io/instance: "gregor"
      containers:
        - name: gregor
          image: "gregor:0.7.0-dev"
          imagePullPolicy: IfNotPresent
          # The image's entry point would read KAFKA_ variables.
          command: [gregor]
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 250m
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - {name: data, mountPath: /var/lib/kafka/data}
            - {name: config, mountPath: /etc/gregor/config, readOnly: true}
          args: [serve, --config, "/etc/gregor/config/$(POD_NAME).properties"]
          ports:
            - {name: client, containerPort: 9092}
            - {name: internal, containerPort: 9093}
            - {name: metrics, containerPort: 9404}
          # A node is live while it recovers its logs, waits for the others or has a hung disk: a restart cures none.
          startupProbe:
            httpGet: {path: /health/live, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: {path: /health/live, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # Rollouts and evictions wait for this, so it must not pass before the node has copied its replicas.
          readinessProbe:
            httpGet: {path: /health/replicated, port: metrics}
            periodSeconds: 3
            timeoutSeconds: 3
            failureThreshold: 2
      volumes:
        - name: config
          configMap: {name: gregor}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Gi
