# docs/operations/kubernetes.md explains these values.

# 1 for a single broker, or 3 or more for a cluster. Read the manual before you lower it.
replicas: 3

# The numbers of the pods that stay up without their brokers, for a restore, a recovery or a repair, such as [0, 1, 2].
stopped: []
# For a release that tries a backup, restored with --read-only. Such a broker may have no advertised.listeners.
drill: false

# These cannot change after the installation.
nameOverride: "" # in place of "gregor" in names and labels
fullnameOverride: "" # the name of the StatefulSet, with which all other names begin

commonLabels: {} # of every object and pod. A change restarts the pods one by one.

# Build the image from the Dockerfile, and push it to your registry.
image:
  repository: gregor
  tag: "" # the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: [] # names of Secrets

# Further keys of server.properties, such as num.partitions: 6. A change restarts the pods one by one.
config: {}

# Topics, queues, schemas, users, ACLs and quotas, as in a file for gregor apply. A change restarts the pods one by one.
state: {}

# Kubernetes does not let these change after the installation. The manual says how to grow the volumes.
storage:
  size: 10Gi
  className: "" # the default class
  # Use an emptyDir. A replaced pod then copies its replicas again, and losing all pods at once loses everything.
  # The brokers refuse producers before they reach size.
  ephemeral: false

# gregor sizes its buffers by the memory limit. The page cache counts towards it too.
resources:
  requests:
    cpu: 250m
    memory: 1Gi
  limits:
    memory: 1Gi

tls:
  # A Secret with tls.crt, tls.key and, if you have it, ca.crt. Turns on TLS for clients and between the nodes.
  secretName: ""

auth:
  # A Secret with admin-password and broker-password. Turns on SCRAM logins and ACLs. Needs tls.
  secretName: ""

passwordEncoder:
  # A Secret with encoder-secret, which encrypts the passwords that the cluster stores, such as the login of a mirror.
  secretName: ""

# For tiered storage, which gregor.remote.url in config turns on.
remote:
  # A Secret that appears in /etc/gregor/remote, for credentials.file and ca.file in that URL.
  secretName: ""

# The web console and the HTTP API. Needs auth, or else allowUnauthenticated.
console:
  enabled: false
  allowUnauthenticated: false # without auth: as open as the Kafka port, over HTTP
  behindTLSProxy: false # serve HTTP to an Ingress that ends TLS
  readOnly: false
  allowedHosts: [] # names that are not in the certificate, such as that of an Ingress

# The schema registry, on port 8081. The console's allowUnauthenticated, behindTLSProxy and allowedHosts apply to it too.
registry:
  # true, false, or auto: on if the console is on and not read-only. Use false if another registry writes to _schemas.
  enabled: auto

# A Service for each pod, for clients outside Kubernetes. In host and annotations, {n} stands for the pod's number.
external:
  enabled: false
  type: LoadBalancer # or NodePort
  host: "" # such as kafka-{n}.example.com
  port: 9094 # of every load balancer; with NodePort, pod n gets this port plus n
  annotations: {}
  sourceRanges: [] # the networks that a load balancer admits
  allowUnauthenticated: false

# Makes the zone of each pod its broker.rack, unless config or extraEnv has one.
rack:
  # Without further rights, this works where Kubernetes copies the label topology.kubernetes.io/zone to pods.
  enabled: true
  # Elsewhere, read the label from the machine. This adds a ClusterRole that may get nodes.
  readNodes: false

# For the Prometheus Operator, whose CRDs these need. labels are those by which your Prometheus selects them.
# A secured cluster serves metrics of topics and groups only with one of them, or with gregor.metrics.hide.names: false.
serviceMonitor:
  enabled: false
  labels: {}
  interval: "" # that of Prometheus
prometheusRule:
  enabled: false
  labels: {}
  job: "" # the label of the metrics, if you do not use serviceMonitor

# Admits only the brokers to their own port. The lists have the peers of a NetworkPolicy, such as a namespaceSelector.
networkPolicy:
  enabled: false
  clientsFrom: [] # for clients, the console and the registry; by default, the pods of this namespace
  metricsFrom: [] # by default, the pods of all namespaces

# "required" never puts two pods on one machine. Use "preferred" to try a cluster on fewer machines.
antiAffinity: required
affinity: {} # in Kubernetes' own form; the terms of antiAffinity are added to it
# In place of the chart's own, which prefers an even spread over zones. The default labelSelector is that of the pods.
topologySpreadConstraints: []
nodeSelector: {}
tolerations: []
priorityClassName: ""
serviceAccountName: "" # an existing one, such as that with the role for a bucket
podAnnotations: {}
podLabels: {}

# Added to env, volumes and volumeMounts of each pod, in Kubernetes' own form.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

# Set the three ids to null where the platform assigns them.
podSecurityContext:
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000

# Upgrade although a pod is not ready. Kubernetes may then stop a second one.
allowUnreadyUpgrade: false
# How long a pod must have been in sync before a rollout goes on. Clients find the new leaders meanwhile.
minReadySeconds: 10
terminationGracePeriodSeconds: 60
clusterDomain: cluster.local
