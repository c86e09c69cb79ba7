# Prometheus alert rules. They expect one job for each cluster; GregorDown and GregorAbsent expect it to be named gregor.
groups:
  - name: gregor
    rules:
      # One alert for each impact covers every problem that gregor health lists. The delays outlast an election.
      - alert: GregorClientsFail
        expr: max by (job, kind) (gregor_problem{impact="clients_fail"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Clients fail: {{ $labels.kind }}."
          description: Run gregor health, which names the cause and the fix.

      # The next two subtract the problems of single groups, which GregorGroupLagging reports.
      - alert: GregorAtRisk
        expr: sum by (job, kind) (gregor_problem{impact="at_risk"} or -gregor_group_problem{impact="at_risk"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The cluster is at risk: {{ $labels.kind }}."
          description: Run gregor health, which names the cause and the fix.

      - alert: GregorWorkStalled
        expr: sum by (job, kind) (gregor_problem{impact="work_stalled"} or -gregor_group_problem{impact="work_stalled"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Work is stalled: {{ $labels.kind }}."
          description: Run gregor health, which names the cause and the fix.

      # Each group has its own alert instead, so that it can be routed or silenced alone.
      - alert: GregorGroupLagging
        expr: max by (job, group) (gregor_group_problem{impact=~"at_risk|work_stalled"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} needs attention."
          description: Run gregor explain group, which names the cause.

      # The others need a view from outside, or over time.
      - alert: GregorDown
        expr: up{job="gregor"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}."
          description: Check that the process runs and that gregor.metrics.listener is reachable.

      # A pod without an address is no target, so it has no series at all. The delay outlasts the move of a pod.
      - alert: GregorAbsent
        expr: absent(up{job="gregor"}) unless on () gregor_ready
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus finds no broker for the job {{ $labels.job }}."
          description: Check that the pods are scheduled and have their volumes, and that Prometheus discovers them.

      - alert: GregorNotReady
        expr: gregor_ready == 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is not ready."
          description: GET /health/ready gives the reason.

      - alert: GregorISRFlapping
        # A follower that has left and returned counts as both. One restart does that once for each partition.
        expr: changes(gregor_isr_shrinks_total[30m]) > 5 and changes(gregor_isr_expands_total[30m]) > 5
        labels: {severity: warning}
        annotations:
          summary: "Followers of {{ $labels.instance }} keep leaving the ISR."
          description: Look for a slow disk or network. If brokers pause, raise gregor.broker.heartbeat.timeout.ms.

      - alert: GregorUncleanElection
        expr: increase(gregor_unclean_leader_elections_total[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "A replica that was not in sync has become a leader; acknowledged records may be lost."
          description: The log of {{ $labels.instance }} names the partitions.

      - alert: GregorBrokerUnreachable
        expr: gregor_cluster_brokers_suspected > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot reach a broker that is registered in the cluster."
          description: Its log names the broker. Check the network and the address of the inter-broker listener.

      - alert: GregorControllerCount
        expr: sum by (job) (gregor_active_controller) > 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The cluster has {{ $value }} active controllers."
          description: Run gregor cluster status. On ZooKeeper, check the connections to it.

      - alert: GregorDeletingForSpace
        expr: increase(gregor_disk_deleted_segments_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} deletes records in {{ $labels.dir }} before their retention ends."
          description: The disk is above gregor.disk.delete.percent. Lower retention or enlarge the disk.

      - alert: GregorSyncErrors
        expr: gregor_sync_errors_total > 0
        labels: {severity: critical}
        annotations:
          summary: "A sync has failed on {{ $labels.instance }}."
          description: Check the disk, then restart the broker.

      - alert: GregorSyncsSlow
        expr: histogram_quantile(0.99, rate(gregor_sync_duration_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Syncs are slow on {{ $labels.instance }}."
          description: Producers and consumers wait for syncs. Look for other load on the disk.

      - alert: GregorServerErrors
        expr: rate(gregor_request_errors_total{error=~"UNKNOWN_SERVER_ERROR|KAFKA_STORAGE_ERROR"}[5m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.api }} fails with {{ $labels.error }} on {{ $labels.instance }}."
          description: See the broker's log.

      - alert: GregorMetricsIncomplete
        expr: gregor_metrics_dropped_series > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} omits some metrics."
          description: Raise gregor.metrics.max.series.
