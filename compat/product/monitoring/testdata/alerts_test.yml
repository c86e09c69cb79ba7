rule_files: [../../../../docs/operations/monitoring/alerts.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'gregor_group_lag{group="stuck",topic="t"}', values: 5+0x20}
      - {series: 'gregor_group_offset{group="stuck",topic="t"}', values: 7+0x20}
      - {series: 'gregor_group_members{group="stuck"}', values: 1+0x20}
      - {series: 'gregor_group_lag{group="busy",topic="t"}', values: 5+0x20}
      - {series: 'gregor_group_offset{group="busy",topic="t"}', values: 7+9x20}
      - {series: 'gregor_group_members{group="busy"}', values: 1+0x20}
      - {series: 'gregor_group_lag{group="idle",topic="t"}', values: 0+0x20}
      - {series: 'gregor_group_offset{group="idle",topic="t"}', values: 7+0x20}
      - {series: 'gregor_group_members{group="idle"}', values: 1+0x20}
      - {series: 'gregor_group_lag{group="stopped",topic="t"}', values: 5+0x20}
      - {series: 'gregor_group_offset{group="stopped",topic="t"}', values: 7+0x20}
      - {series: 'gregor_group_members{group="stopped"}', values: 0+0x20}
      - {series: 'gregor_log_dir_free_bytes{dir="/full"}', values: 10+0x20}
      - {series: 'gregor_log_dir_capacity_bytes{dir="/full"}', values: 100+0x20}
      - {series: 'gregor_log_dir_free_bytes{dir="/empty"}', values: 90+0x20}
      - {series: 'gregor_log_dir_capacity_bytes{dir="/empty"}', values: 100+0x20}
      - {series: 'gregor_disk_produce_stopped{dir="/full"}', values: 1+0x20}
      - {series: 'gregor_disk_produce_stopped{dir="/empty"}', values: 0+0x20}
      - {series: 'gregor_disk_deleted_segments_total{dir="/full"}', values: 0+1x20}
      - {series: 'gregor_disk_deleted_segments_total{dir="/empty"}', values: 3+0x20}
      - {series: 'gregor_isr_shrinks_total{instance="flapping"}', values: 0+1x20}
      - {series: 'gregor_isr_expands_total{instance="flapping"}', values: 0+1x20}
      - {series: 'gregor_isr_shrinks_total{instance="one restart"}', values: 0+0x4 500+0x15}
      - {series: 'gregor_isr_expands_total{instance="one restart"}', values: 0+0x6 500+0x13}
      - {series: 'gregor_quorum_has_leader{instance="cut off"}', values: 0+0x20}
      - {series: 'gregor_quorum_has_leader{instance="one election"}', values: 1+0x14 0 1+0x4}
      - {series: 'gregor_quorum_member_up{instance="old leader",node="3",role="voter"}', values: 0+0x13 stale}
      - {series: 'gregor_quorum_member_up{instance="new leader",node="3",role="voter"}', values: _x14 0+0x6}
      - {series: 'gregor_quorum_member_up{instance="new leader",node="4",role="observer"}', values: 0+0x20}
    promql_expr_test:
      - expr: count by (alertname, group, dir) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="GregorGroupStalled",group="stuck"}', value: 1}
          - {labels: '{alertname="GregorDiskSpaceLow",dir="/full"}', value: 1}
          - {labels: '{alertname="GregorProduceStopped",dir="/full"}', value: 1}
          - {labels: '{alertname="GregorDeletingForSpace",dir="/full"}', value: 1}
          - {labels: '{alertname="GregorISRFlapping"}', value: 1}
          - {labels: '{alertname="GregorQuorumWithoutLeader"}', value: 1}
          - {labels: '{alertname="GregorQuorumVoterAway"}', value: 1}
  - interval: 1m
    input_series:
      - {series: 'gregor_clock_offset_seconds{instance="a",broker="1"}', values: 0.2+0x20}
      - {series: 'gregor_clock_offset_seconds{instance="a",broker="2"}', values: -90+0x20}
      - {series: 'gregor_clock_offset_seconds{instance="b",broker="2"}', values: -90+0x20}
    promql_expr_test:
      - expr: count by (alertname, broker) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="GregorClockDiffers",broker="2"}', value: 1}
  - interval: 1m
    input_series:
      - {series: 'gregor_cut_off{instance="a"}', values: 1+0x20}
      - {series: 'gregor_cut_off{instance="b"}', values: 0+0x20}
      - {series: 'gregor_dns_outage{instance="a"}', values: 0+0x20}
      - {series: 'gregor_dns_outage{instance="b"}', values: 1+0x20}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="GregorBrokerCutOff",instance="a"}', value: 1}
          - {labels: '{alertname="GregorDNSOutage",instance="b"}', value: 1}
