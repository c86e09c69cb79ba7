# Prometheus alert rules. They expect one job for each cluster; GregorDown expects that job to be named gregor.
groups:
  - name: gregor
    rules:
      - alert: GregorDown
        expr: up{job="gregor"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}."
          description: Check that the process runs and that gregor.metrics.listener is reachable.

      - alert: GregorNotReady
        expr: gregor_ready == 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is not ready."
          description: GET /health/ready gives the reason.

      - alert: GregorPartitionsOffline
        expr: gregor_partitions_offline > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has offline partitions."
          description: The broker's log names the files. Repair the disk, then restart the broker.

      - alert: GregorPartitionsWithoutLeader
        expr: max by (job) (gregor_cluster_partitions_leaderless) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Some partitions have no leader."
          description: Find them with gregor topic describe, and start the broker that has their data.

      - alert: GregorUnderMinISR
        expr: gregor_partitions_under_min_isr > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} rejects acks=all on {{ $value }} partitions."
          description: Too few replicas are in sync. Find them with gregor topic describe, and start their brokers.

      - alert: GregorUnderReplicated
        expr: gregor_partitions_under_replicated > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} leads {{ $value }} partitions with a replica that is not in sync."
          description: Find the replicas with gregor topic describe, and check their brokers, disks and network.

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

      - alert: GregorBrokerCutOff
        expr: gregor_cut_off == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is cut off from its cluster, and sends clients to the other brokers."
          description: Its log names the cause. Repair the network between the nodes, or start those that have stopped.

      - alert: GregorDNSOutage
        expr: gregor_dns_outage == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot resolve other nodes, and uses their last known addresses."
          description: Its log has the names. Repair DNS before a node restarts or moves.

      - alert: GregorClockDiffers
        expr: max by (job, broker) (abs(gregor_clock_offset_seconds)) > 5
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The clock of broker {{ $labels.broker }} is {{ $value | humanizeDuration }} off the cluster's time."
          description: Set it, and keep all clocks synchronized with NTP. Of two brokers, either may be the wrong one.

      - alert: GregorAutomaticMovesBlocked
        expr: gregor_automatic_moves_blocked == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The controller {{ $labels.instance }} cannot replace a broker or finish a move."
          description: Run gregor cluster status, which names the cause and the fix.

      - alert: GregorControllerCount
        expr: sum by (job) (gregor_active_controller) != 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The cluster has {{ $value }} active controllers."
          description: Run gregor cluster status. On ZooKeeper, check the connections to it.

      - alert: GregorQuorumWithoutLeader
        expr: gregor_quorum_has_leader == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} knows no leader of the quorum."
          description: A majority of the voters must run and reach each other. gregor cluster status names them.

      - alert: GregorQuorumVoterAway
        # Only the leader reports this, and the alert must outlast a change of leader.
        expr: max by (job, node) (gregor_quorum_member_up{role="voter"}) == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Voter {{ $labels.node }} does not respond to the leader of the quorum."
          description: Start or replace it, and stop no other voter until then.

      - alert: GregorLogDirOffline
        expr: gregor_log_dir_offline == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot use {{ $labels.dir }}."
          description: Check the disk and its mount, then restart the broker.

      - alert: GregorDiskSpaceLow
        expr: gregor_log_dir_free_bytes / gregor_log_dir_capacity_bytes < 0.15
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.dir }} on {{ $labels.instance }} is over 85% full."
          description: Lower retention, delete topics or enlarge the disk.

      - alert: GregorProduceStopped
        expr: gregor_disk_produce_stopped == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} rejects produce requests, because {{ $labels.dir }} is nearly full."
          description: Lower retention, delete topics or enlarge the disk. The broker's log names the largest topics.

      - alert: GregorDiskStalled
        expr: gregor_disk_state{state="stalled"} == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot store records."
          description: A disk hangs, fails or is full. gregor health names the cause.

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

      - alert: GregorSegmentDamaged
        expr: gregor_scrub_damaged_segments > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has damaged records that it cannot repair."
          description: gregor health names the file, the offsets and the way out.

      - alert: GregorSegmentRepaired
        expr: increase(gregor_scrub_repairs_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has repaired damaged records from another replica."
          description: Check its disks and its memory.

      - alert: GregorCompactionStopped
        expr: gregor_cleaner_damaged_partitions > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} no longer compacts a corrupt partition."
          description: The broker's log names the file. Check it with gregor log verify.

      - alert: GregorGroupLagging
        expr: gregor_group_max_lag_seconds > 300
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} is over five minutes behind."
          description: Start or add consumers, or delete the group if it is no longer used.

      - alert: GregorGroupStalled
        expr: gregor_group_lag > 0 and changes(gregor_group_offset[5m]) == 0
          and on (job, group) gregor_group_members > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} is stuck on {{ $labels.topic }}-{{ $labels.partition }}."
          description: The group has members and unread records, but its offset does not move.

      - alert: GregorArchiveBlocked
        expr: gregor_archive_blocked_partitions > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot archive expired segments."
          description: They stay in the log and fill its disk. gregor explain topic and the log give the cause.

      - alert: GregorTieringBlocked
        expr: gregor_remote_failing_partitions > 0 or gregor_remote_pending_seconds > 900
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} fails to tier segments, or is behind."
          description: They stay on its disk. gregor health and gregor explain topic say how much, and why.

      - alert: GregorMetricsIncomplete
        expr: gregor_metrics_dropped_series > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} omits some metrics."
          description: Raise gregor.metrics.max.series.
