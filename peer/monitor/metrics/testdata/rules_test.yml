# For promtool test rules. Most series come twice, as when Prometheus scrapes through two nodes.
rule_files: [../../../../api/monitoring/rules.yml]
evaluation_interval: 1m
tests:
  - name: a node dies for a minute, and later for good; Prometheus also scrapes through it
    interval: 1m
    input_series:
      - {series: 'orch_alert{orch_cluster="c",instance="cluster",via="a",kind="node_away",about="node n3",node="n3"}', values: '_ 1 stale _x2 1x20'}
      - {series: 'orch_alert{orch_cluster="c",instance="cluster",via="b",kind="node_away",about="node n3",node="n3"}', values: '_ 1 stale _x2 1x20'}
      - {series: 'orch_node_up{orch_cluster="c",instance="cluster",via="a",node="n3"}', values: '1 0 1 1 1 0x20'}
      - {series: 'up{orch_cluster="c",instance="cluster",via="a"}', values: '1x25'}
      - {series: 'up{orch_cluster="c",instance="cluster",via="n3"}', values: '1 0 1 1 1 0x20'}
      - {series: 'up{orch_cluster="c",instance="n3",node="n3",via="a"}', values: '1 0 1 1 1 0x20'}
    alert_rule_test:
      - {eval_time: 3m, alertname: OrchNeedsAttention}
      - {eval_time: 6m, alertname: OrchNeedsAttention}
      - eval_time: 7m
        alertname: OrchNeedsAttention
        exp_alerts:
          - exp_labels: {severity: critical, orch_cluster: c, kind: node_away, about: node n3, node: n3}
            exp_annotations:
              summary: "node n3 needs attention: node_away"
              description: For details and a suggested fix, run orch status.
      - {eval_time: 20m, alertname: OrchNodeNotScraped}
      - {eval_time: 20m, alertname: OrchClusterUnreachable}
      - {eval_time: 20m, alertname: OrchNoTargets}

  - name: all nodes that Prometheus asks are gone
    interval: 1m
    input_series:
      - {series: 'up{orch_cluster="c",instance="cluster",via="a"}', values: '1 0x10'}
      - {series: 'up{orch_cluster="c",instance="cluster",via="b"}', values: '1 0x10'}
    alert_rule_test:
      - eval_time: 3m
        alertname: OrchClusterUnreachable
        exp_alerts:
          - exp_labels: {severity: critical, orch_cluster: c}
            exp_annotations:
              summary: Prometheus cannot scrape any node of cluster c
              description: The cluster's alerts are unavailable. See the Targets page in Prometheus for the error.

  - name: the list of targets was never read
    interval: 1m
    input_series:
      - {series: 'up{job="other"}', values: '0x10'}
    alert_rule_test:
      - {eval_time: 6m, alertname: OrchClusterUnreachable}
      - eval_time: 6m
        alertname: OrchNoTargets
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: Prometheus has no orch targets
              description: Check the address, the token and the certificate in http_sd_configs.

  - name: a node does not answer scrapes
    interval: 1m
    input_series:
      - {series: 'up{orch_cluster="c",instance="n2",node="n2",via="a"}', values: '0x15'}
      - {series: 'up{orch_cluster="c",instance="n2",node="n2",via="b"}', values: '0x15'}
      - {series: 'orch_node_up{orch_cluster="c",instance="cluster",via="a",node="n2"}', values: '1x15'}
      - {series: 'orch_node_up{orch_cluster="c",instance="cluster",via="b",node="n2"}', values: '1x15'}
    alert_rule_test:
      - eval_time: 11m
        alertname: OrchNodeNotScraped
        exp_alerts:
          - exp_labels: {severity: warning, orch_cluster: c, node: n2}
            exp_annotations:
              summary: Node n2 is up but cannot be scraped
              description: The node may be overloaded, or unreachable from the node that Prometheus scrapes. To check, run orch status.

  - name: one disk fills up, and one is low and steady
    interval: 1m
    input_series:
      - {series: 'orch_disk_free_bytes{orch_cluster="c",node="n1",disk="/var/lib/docker",via="a"}', values: '3000-5x120'}
      - {series: 'orch_disk_free_bytes{orch_cluster="c",node="n1",disk="/var/lib/docker",via="b"}', values: '3000-5x120'}
      - {series: 'orch_disk_size_bytes{orch_cluster="c",node="n1",disk="/var/lib/docker",via="a"}', values: '10000x120'}
      - {series: 'orch_disk_size_bytes{orch_cluster="c",node="n1",disk="/var/lib/docker",via="b"}', values: '10000x120'}
      - {series: 'orch_disk_free_bytes{orch_cluster="c",node="n1",disk="data",via="a"}', values: '3000x120'}
      - {series: 'orch_disk_size_bytes{orch_cluster="c",node="n1",disk="data",via="a"}', values: '10000x120'}
    alert_rule_test:
      - eval_time: 70m
        alertname: OrchDiskFillsUp
        exp_alerts:
          - exp_labels: {severity: warning, orch_cluster: c, node: n1, disk: /var/lib/docker}
            exp_annotations:
              summary: The disk with /var/lib/docker on node n1 will be full within a day
              description: To see what is using the space, run docker system df on that node.

  - name: one task stays near its limit
    interval: 1m
    input_series:
      - {series: 'orch_task_memory_bytes{orch_cluster="c",node="n1",job_name="web",task="web.0",via="a"}', values: '95x20'}
      - {series: 'orch_task_memory_bytes{orch_cluster="c",node="n1",job_name="web",task="web.0",via="b"}', values: '95x20'}
      - {series: 'orch_task_memory_limit_bytes{orch_cluster="c",node="n1",job_name="web",task="web.0",via="a"}', values: '100x20'}
      - {series: 'orch_task_memory_limit_bytes{orch_cluster="c",node="n1",job_name="web",task="web.0",via="b"}', values: '100x20'}
      - {series: 'orch_task_memory_bytes{orch_cluster="c",node="n1",job_name="web",task="web.1",via="a"}', values: '95x5 50x15'}
      - {series: 'orch_task_memory_limit_bytes{orch_cluster="c",node="n1",job_name="web",task="web.1",via="a"}', values: '100x20'}
    alert_rule_test:
      - eval_time: 16m
        alertname: OrchTaskNearMemoryLimit
        exp_alerts:
          - exp_labels: {severity: warning, orch_cluster: c, node: n1, job_name: web, task: web.0}
            exp_annotations:
              summary: Task web.0 has used more than 90% of its memory limit for 15 minutes
              description: To see current usage, run orch stats web.0.
