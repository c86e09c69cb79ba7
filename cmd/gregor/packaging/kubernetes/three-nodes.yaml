# Generated from the chart with replicas=3; see docs/operations/kubernetes.md.
---
# Source: gregor/templates/poddisruptionbudget.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: gregor
  labels:
    app.kubernetes.io/instance: gregor
    app.kubernetes.io/name: gregor
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: "gregor"
      app.kubernetes.io/instance: "gregor"
---
# Source: gregor/templates/configmap.yaml
# A pod reads only gregor.cluster from its file here. Its other settings are in its annotations.
apiVersion: v1
kind: ConfigMap
metadata:
  name: gregor
  labels:
    app.kubernetes.io/instance: gregor
    app.kubernetes.io/name: gregor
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
    gregor.metrics.hide.names=true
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
    gregor.metrics.hide.names=true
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
    gregor.metrics.hide.names=true
    gregor.cluster=\
      gregor-0.gregor.${env:POD_NAMESPACE}.svc.cluster.local:9093,\
      gregor-1.gregor.${env:POD_NAMESPACE}.svc.cluster.local:9093,\
      gregor-2.gregor.${env:POD_NAMESPACE}.svc.cluster.local:9093
---
# Source: gregor/templates/service-bootstrap.yaml
# Unlike the headless Service, this one leads only to pods that are ready.
apiVersion: v1
kind: Service
metadata:
  name: gregor-bootstrap
  labels:
    app.kubernetes.io/instance: gregor
    app.kubernetes.io/name: gregor
spec:
  selector:
    app.kubernetes.io/name: "gregor"
    app.kubernetes.io/instance: "gregor"
  ports:
    - {name: client, port: 9092, targetPort: client}
---
# Source: gregor/templates/service.yaml
apiVersion: v1
kind: Service
metadata:
  name: gregor
  labels:
    app.kubernetes.io/instance: gregor
    app.kubernetes.io/name: gregor
spec:
  clusterIP: None
  # The nodes must find each other before they are ready, and one that is catching up may already lead partitions.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: "gregor"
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
    app.kubernetes.io/instance: gregor
    app.kubernetes.io/name: gregor
  annotations:
    gregor/chart: "gregor"
    checksum/pod: "ba5620aaf06ac9ce7f4e387e69066709f85fc0903e86e97946c5f0be4f6bf26a"
spec:
  replicas: 3
  serviceName: gregor
  # No node is ready before the others run, so an ordered start would never end. Updates still go one by one.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
    # Without this, a deleted pod may return with the values that a stuck rollout was meant to correct.
    rollingUpdate: {partition: 0}
  minReadySeconds: 10
  selector:
    matchLabels:
      app.kubernetes.io/name: "gregor"
      app.kubernetes.io/instance: "gregor"
  template:
    metadata:
      labels:
        app.kubernetes.io/instance: gregor
        app.kubernetes.io/name: gregor
      annotations:
        gregor/live.sh: |
          [ ! -e /dev/shm/stopped ] || exit 0
          # Kubernetes restarts the container, which then waits. Failing the probe would take a minute longer.
          [ ! -e "/etc/gregor/config/$POD_NAME.stopped" ] || kill 1
          exec wget -q -Y off -O /dev/null http://127.0.0.1:9404/health/live
        gregor/server.properties: |
          config.providers=env,dir
          config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
          config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider
          node.id={n}
          log.dirs=/var/lib/kafka/data/gregor
          listeners=CLIENT://:9092,INTERNAL://:9093
          advertised.listeners=CLIENT://${env:POD_NAME}.gregor.${env:POD_NAMESPACE}.svc.cluster.local:9092,INTERNAL://${env:POD_NAME}.gregor.${env:POD_NAMESPACE}.svc.cluster.local:9093
          listener.security.protocol.map=CLIENT:PLAINTEXT,INTERNAL:PLAINTEXT
          inter.broker.listener.name=INTERNAL
          gregor.metrics.listener=:9404
          gregor.metrics.hide.names=true
        gregor/start.sh: |
          # Starts the broker of a pod, with the arguments as further flags.
          set -eu
          node=${POD_NAME##*-}
          settings=/dev/shm/server.properties
        
          # The settings are part of the pod, so that a wrong upgrade cannot reach the pods that it has not replaced. Only the
          # list of nodes comes from the ConfigMap, because scaling must not restart the pods that stay.
          {
            [ "$CLUSTERED" = false ] || sed -n '/^gregor\.cluster=/,/[^\\]$/p' "/etc/gregor/config/$POD_NAME.properties"
            echo # the last file of a ConfigMap may lack its final newline
            if [ -s /dev/shm/zone ]; then
              echo "broker.rack=$(cat /dev/shm/zone)"
            elif [ -n "${POD_ZONE-}" ]; then
              echo "broker.rack=$POD_ZONE"
            fi
            sed -e "/^node\.id=/s/{n}/$node/" -e "/^advertised\.listeners=/s/{n}/$node/g" \
              -e "/^advertised\.listeners=/s/{port}/$((${FIRST_NODE_PORT:-0} + node))/" /etc/gregor/pod/server.properties
          } >"$settings"
        
          # The probes of startup and liveness pass for as long as /dev/shm/stopped exists.
          trap 'exit 0' TERM
          if [ -e "/etc/gregor/config/$POD_NAME.stopped" ]; then
            touch /dev/shm/stopped
            echo "the broker is stopped, because the value stopped has $node; its settings are in $settings"
            echo "it starts within two minutes after a change of that value"
            while [ -e "/etc/gregor/config/$POD_NAME.stopped" ]; do sleep 1; done
          fi
          rm -f /dev/shm/stopped
        
          # A new cluster creates these users by itself, and a single broker does not.
          if [ "$CLUSTERED" = false ] && [ "$LOGINS" = true ]; then
            for user in admin broker; do
              gregor security user create "$user" --replace --password-file "/etc/gregor/auth/$user-password" --config "$settings"
            done
          fi
          exec gregor serve --config "$settings" "$@"
    spec:
      automountServiceAccountToken: false
      serviceAccountName: "default"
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
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/instance: gregor
                  app.kubernetes.io/name: gregor
              topologyKey: topology.kubernetes.io/zone
            weight: 100
          requiredDuringSchedulingIgnoredDuringExecution:
          - labelSelector:
              matchLabels:
                app.kubernetes.io/instance: gregor
                app.kubernetes.io/name: gregor
            topologyKey: kubernetes.io/hostname
      topologySpreadConstraints:
        - labelSelector:
            matchLabels:
              app.kubernetes.io/instance: gregor
              app.kubernetes.io/name: gregor
          maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
      containers:
        - name: gregor
          image: "gregor:0.9.0-dev"
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          terminationMessagePolicy: FallbackToLogsOnError
          # The image's entry point would read KAFKA_ variables.
          command: [sh, /etc/gregor/pod/start.sh]
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: POD_ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            - {name: CLUSTERED, value: "true"}
            - {name: LOGINS, value: "false"}
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 250m
              memory: 1Gi
          volumeMounts:
            - {name: data, mountPath: /var/lib/kafka/data}
            - {name: gregor-pod, mountPath: /etc/gregor/pod, readOnly: true}
            - {name: config, mountPath: /etc/gregor/config, readOnly: true}
          ports:
            - {name: client, containerPort: 9092}
            - {name: internal, containerPort: 9093}
            - {name: metrics, containerPort: 9404}
          # A node is live while it recovers its logs, waits for the others or has a hung disk: a restart cures none.
          startupProbe:
            exec: {command: [sh, /etc/gregor/pod/live.sh]}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 150
          livenessProbe:
            exec: {command: [sh, /etc/gregor/pod/live.sh]}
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
        - name: gregor-pod
          downwardAPI:
            items:
              - {path: live.sh, fieldRef: {fieldPath: "metadata.annotations['gregor/live.sh']"}}
              - {path: server.properties, fieldRef: {fieldPath: "metadata.annotations['gregor/server.properties']"}}
              - {path: start.sh, fieldRef: {fieldPath: "metadata.annotations['gregor/start.sh']"}}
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
