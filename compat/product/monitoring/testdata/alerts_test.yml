rule_files: [../../../../docs/operations/monitoring/alerts.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="gregor"}', values: 1x20}
      - {series: 'gregor_disk_deleted_segments_total{dir="/full"}', values: 0+1x20}
      - {series: 'gregor_disk_deleted_segments_total{dir="/empty"}', values: 3+0x20}
      - {series: 'gregor_isr_shrinks_total{instance="flapping"}', values: 0+1x20}
      - {series: 'gregor_isr_expands_total{instance="flapping"}', values: 0+1x20}
      - {series: 'gregor_isr_shrinks_total{instance="one restart"}', values: 0+0x4 500+0x15}
      - {series: 'gregor_isr_expands_total{instance="one restart"}', values: 0+0x6 500+0x13}
    promql_expr_test:
      - expr: count by (alertname, dir) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="GregorDeletingForSpace",dir="/full"}', value: 1}
          - {labels: '{alertname="GregorISRFlapping"}', value: 1}
  - interval: 1m
    input_series:
      - {series: 'up{job="gregor"}', values: 1x20}
      - {series: 'gregor_problem{instance="a",kind="offline_partitions",impact="clients_fail"}', values: 1+0x20}
      - {series: 'gregor_problem{instance="b",kind="offline_partitions",impact="clients_fail"}', values: 1+0x20}
      - {series: 'gregor_problem{instance="old leader",kind="voter_away",impact="at_risk"}', values: 1+0x13 stale}
      - {series: 'gregor_problem{instance="new leader",kind="voter_away",impact="at_risk"}', values: _x14 1+0x6}
      - {series: 'gregor_problem{instance="a",kind="mirror_failed",impact="work_stalled"}', values: 1+0x20}
      # A restart, with one election.
      - {series: 'gregor_problem{instance="a",kind="no_controller",impact="clients_fail"}', values: _x15 1 stale}
      - {series: 'gregor_problem{instance="a",kind="unregistered_broker",impact="at_risk"}', values: _x12 1+0x4 stale}
    promql_expr_test:
      - expr: count by (alertname, kind) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="GregorClientsFail",kind="offline_partitions"}', value: 1}
          - {labels: '{alertname="GregorAtRisk",kind="voter_away"}', value: 1}
          - {labels: '{alertname="GregorWorkStalled",kind="mirror_failed"}', value: 1}
  - interval: 1m
    input_series:
      - {series: 'up{job="gregor"}', values: 1x20}
      # A group keeps its one alert when its problem changes.
      - {series: 'gregor_problem{kind="group_stuck",impact="work_stalled"}', values: 2+0x7 1+0x12}
      - {series: 'gregor_problem{kind="group_gone",impact="at_risk"}', values: _x8 1+0x12}
      - {series: 'gregor_group_problem{group="a",kind="group_stuck",impact="work_stalled"}', values: 1+0x20}
      - {series: 'gregor_group_problem{group="b",kind="group_stuck",impact="work_stalled"}', values: 1+0x7 stale}
      - {series: 'gregor_group_problem{group="b",kind="group_gone",impact="at_risk"}', values: _x8 1+0x12}
      - {series: 'gregor_group_problem{group="job",kind="group_inactive",impact="note"}', values: 1+0x20}
      - {series: 'gregor_group_max_lag_seconds{group="old timestamps"}', values: 9000+0x20}
    promql_expr_test:
      - expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="GregorGroupLagging",group="a"}', value: 1}
          - {labels: '{alertname="GregorGroupLagging",group="b"}', value: 1}
  - name: the problem of a group does not hide another of its kind
    interval: 1m
    input_series:
      - {series: 'up{job="gregor"}', values: 1x20}
      - {series: 'gregor_problem{instance="a",kind="clients_refused",impact="at_risk"}', values: 1+0x20}
      - {series: 'gregor_group_problem{instance="a",group="shop",kind="clients_refused",impact="at_risk"}', values: 1+0x20}
      - {series: 'gregor_problem{instance="b",kind="clients_refused",impact="at_risk"}', values: 1+0x20}
    promql_expr_test:
      - expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="GregorGroupLagging",group="shop"}', value: 1}
          - {labels: '{alertname="GregorAtRisk"}', value: 1}
  - name: the only pod loses its address for good
    interval: 1m
    input_series:
      - {series: 'up{job="gregor",instance="a"}', values: 1x5 stale}
      - {series: 'gregor_ready{job="gregor",instance="a"}', values: 1x5 stale}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="GregorAbsent"}', value: 1}
  - name: the only pod starts late, and is then replaced
    interval: 1m
    input_series:
      - {series: 'up{job="gregor",instance="old"}', values: _x3 1x5 stale}
      - {series: 'up{job="gregor",instance="new"}', values: _x13 1x10}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[20m])', eval_time: 20m, exp_samples: []}
  - name: the job has another name
    interval: 1m
    input_series:
      - {series: 'up{job="kafka",instance="a"}', values: 1x20}
      - {series: 'gregor_ready{job="kafka",instance="a"}', values: 1x20}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[20m])', eval_time: 20m, exp_samples: []}
