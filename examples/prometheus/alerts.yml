# Alert rules for the /metrics of a muster server. List this file under rule_files in prometheus.yml.
groups:
  - name: muster
    rules:
      - alert: MusterAppDown
        expr: max by (project, app) (muster_app_state{severity="CRITICAL"})
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "No replica serves: see muster why {{ $labels.project }}/{{ $labels.app }}"
      - alert: MusterAppNeedsAttention
        expr: max by (project, app) (muster_app_state{severity=~"WARNING|CRITICAL"})
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "An app has a problem: see muster why {{ $labels.project }}/{{ $labels.app }}"
      - alert: MusterAppRestarts
        expr: max by (project, app) (delta(muster_app_restarts[15m])) > 3
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Replicas keep crashing: see muster logs {{ $labels.project }}/{{ $labels.app }}"
      - alert: MusterAppNearMemoryLimit
        expr: max by (project, app) (muster_app_memory_limit_ratio) > 0.9
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "A replica of {{ $labels.project }}/{{ $labels.app }} is close to its limit: raise --memory"
      - alert: MusterNodeSilent
        expr: max(muster_registry_nodes{status="UNHEALTHY"}) > 0 or max(muster_problems{code="NODE_SILENT"})
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "A node sends no heartbeats: see muster why"
      - alert: MusterClusterCondition
        expr: max by (name) (muster_registry_conditions{name!~"STARTUP_GRACE|INSECURE|RESTORED"})
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.name }} holds: see muster why"
      # All critical problems that the rules above do not report. Apps of the project main are named without it.
      - alert: MusterCriticalProblem
        expr: |
          max by (code, kind, subject) (muster_problems{severity="CRITICAL", code!="NODE_SILENT"})
          unless on (code) label_replace(muster_registry_conditions, "code", "$1", "name", "(.+)")
          unless on (kind, subject) label_replace(label_replace(
            label_join(muster_app_state{severity="CRITICAL"}, "subject", "/", "project", "app"),
            "subject", "$1", "subject", "main/(.+)"), "kind", "APP", "", "")
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.code }} {{ $labels.subject }}: see muster why"
      - alert: MusterServerAbsent
        expr: absent(muster_registry_revision)
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "No muster server can be scraped"
