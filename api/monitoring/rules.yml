# Alerting rules of Prometheus for orch. They need the targets of /v1/metrics/targets: see .github/docs/monitoring.md.
# Each takes the maximum over the label via, so that scraping through several nodes raises no alert twice.
groups:
  - name: orch
    rules:
      # orch decides what needs attention. This rule forwards its alerts, with the same two-minute delay as its notifications.
      - alert: OrchNeedsAttention
        expr: max by (orch_cluster, kind, about, node, project, job_name, volume) (orch_alert)
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.about }} needs attention: {{ $labels.kind }}"
          description: For details and a suggested fix, run orch status.

      - alert: OrchClusterUnreachable
        expr: max by (orch_cluster) (up{orch_cluster!="", node=""}) == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: Prometheus cannot scrape any node of cluster {{ $labels.orch_cluster }}
          description: The cluster's alerts are unavailable. See the Targets page in Prometheus for the error.

      - alert: OrchNoTargets
        expr: absent(up{orch_cluster!=""})
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: Prometheus has no orch targets
          description: Check the address, the token and the certificate in http_sd_configs.

      # A dead node is in the list of orch already.
      - alert: OrchNodeNotScraped
        expr: >-
          max by (orch_cluster, node) (up{orch_cluster!="", node!=""}) == 0
          and max by (orch_cluster, node) (orch_node_up) == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Node {{ $labels.node }} is up but cannot be scraped
          description: The node may be overloaded, or unreachable from the node that Prometheus scrapes. To check, run orch status.

      # The last two need a history, which orch does not keep.
      - alert: OrchDiskFillsUp
        expr: >-
          max by (orch_cluster, node, disk) (predict_linear(orch_disk_free_bytes[6h], 86400)) < 0
          and max by (orch_cluster, node, disk) (orch_disk_free_bytes / orch_disk_size_bytes) < 0.4
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: The disk with {{ $labels.disk }} on node {{ $labels.node }} will be full within a day
          description: To see what is using the space, run docker system df on that node.

      - alert: OrchTaskNearMemoryLimit
        expr: max by (orch_cluster, node, job_name, task) (orch_task_memory_bytes / orch_task_memory_limit_bytes) > 0.9
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Task {{ $labels.task }} has used more than 90% of its memory limit for 15 minutes
          description: To see current usage, run orch stats {{ $labels.task }}.
