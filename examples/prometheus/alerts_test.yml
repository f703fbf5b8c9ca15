# Tests of alerts.yml: promtool test rules alerts_test.yml
rule_files: [alerts.yml]
tests:
  - name: a dead node still alerts after it is pruned
    interval: 1m
    input_series:
      - {series: 'muster_registry_nodes{status="UNHEALTHY"}', values: 1x4 0x15}
      - {series: 'muster_problems{code="NODE_SILENT",kind="NODE",subject="a",severity="CRITICAL"}', values: 1x4 stale}
      - {series: 'muster_problems{code="NODE_SILENT",kind="NODE",subject="a",severity="WARNING"}', values: _x5 1x9 stale}
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing",alertname!="MusterServerAbsent"}[1h])
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="MusterNodeSilent",alertstate="firing",severity="warning"}', value: 14}

  - name: each critical problem has one alert
    interval: 1m
    input_series:
      - {series: muster_registry_revision, values: 1x9}
      - {series: 'muster_registry_conditions{name="BRAKE"}', values: 1x9}
      - {series: 'muster_app_state{project="main",app="web",severity="CRITICAL"}', values: 1x9}
      - {series: 'muster_app_state{project="shop",app="db",severity="CRITICAL"}', values: 1x9}
      - {series: 'muster_app_state{project="shop",app="api",severity="BUSY"}', values: 1x9}
      - {series: 'muster_problems{code="BRAKE",kind="CLUSTER",severity="CRITICAL"}', values: 1x9}
      - {series: 'muster_problems{code="APP_UNHEALTHY",kind="APP",subject="web",severity="CRITICAL"}', values: 1x9}
      - {series: 'muster_problems{code="APP_UNHEALTHY",kind="APP",subject="shop/db",severity="CRITICAL"}', values: 1x9}
      - {series: 'muster_problems{code="APP_UNHEALTHY",kind="APP",subject="shop/api",severity="CRITICAL"}', values: 1x9}
      - {series: 'muster_problems{code="SERVICE_UNHEALTHY",kind="SERVICE",subject="web",severity="CRITICAL"}', values: 1x9}
      - {series: 'muster_problems{code="JOB_FAILING",kind="JOB",subject="tidy",severity="WARNING"}', values: 1x9}
    promql_expr_test:
      - expr: sum by (alertname, kind, subject) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="MusterAppDown"}', value: 2}
          - {labels: '{alertname="MusterClusterCondition"}', value: 1}
          - {labels: '{alertname="MusterCriticalProblem",kind="APP",subject="shop/api"}', value: 1}
          - {labels: '{alertname="MusterCriticalProblem",kind="SERVICE",subject="web"}', value: 1}
