# Alerting rules of Prometheus for orch. They need the targets of /v1/metrics/targets: see .github/docs/monitoring.md.
# Each takes the maximum over the label via, so that scraping through several nodes raises no alert twice.
groups:
  - name: orch
    rules:
      # orch decides what needs attention. This passes its list on, after the two minutes that its own messages wait.
      - alert: OrchNeedsAttention
        expr: max by (orch_cluster, kind, about, node, project, job_name, volume) (orch_alert)
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.about }} needs attention: {{ $labels.kind }}"
          description: orch status says what is wrong, and which command helps.

      - alert: OrchClusterUnreachable
        expr: max by (orch_cluster) (up{orch_cluster!="", node=""}) == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: No node that Prometheus asks answers for cluster {{ $labels.orch_cluster }}
          description: Its alerts are not known meanwhile. The page Targets of Prometheus has the error.

      - alert: OrchNoTargets
        expr: absent(up{orch_cluster!=""})
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: Prometheus has no targets of orch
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
          summary: Node {{ $labels.node }} is alive, and gives no metrics
          description: It may run an older orch. orch nodes -o wide lists the versions.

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
          description: docker system df, on that machine, shows what takes the room.

      - alert: OrchTaskNearMemoryLimit
        expr: max by (orch_cluster, node, job_name, task) (orch_task_memory_bytes / orch_task_memory_limit_bytes) > 0.9
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Task {{ $labels.task }} has used more than 90% of its memory limit for 15 minutes
          description: orch stats {{ $labels.task }} shows what it uses now.
