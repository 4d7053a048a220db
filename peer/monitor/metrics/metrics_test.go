package metrics_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/monitor/metrics"
	"github.com/exitae337/orchestergo/peer/network/httpproxy"
	"github.com/exitae337/orchestergo/runtime/util/disk"
)

// wantSeries checks the lines of a set that are no comments, and that each of the families is among them.
func wantSeries(t *testing.T, s *metrics.Set, families []metrics.Family, want string) {
	t.Helper()
	text, err := s.Text()
	testkit.Must(t, err)
	var got strings.Builder
	for line := range strings.Lines(string(text)) {
		if !strings.HasPrefix(line, "#") {
			got.WriteString(line)
		}
	}
	if got.String() != want {
		t.Errorf("got\n%swant\n%s", &got, want)
	}
	for _, f := range families {
		if !strings.Contains(string(text), "# TYPE "+f.Name+" ") {
			t.Errorf("%s is documented, and not exported", f.Name)
		}
	}
}

func TestNode(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	web := api.TaskStats{
		Task: "web.0", Attempt: "web.0@2", Job: "web", Project: "shop", CPUSeconds: 1.5, Memory: 2, MemoryLimit: 3, PIDs: 4,
		Network: &api.NetIO{Received: 5, Sent: 6}, Disk: &api.BlockIO{Read: 7, Written: 8},
	}
	n := metrics.Node{
		Now: now, Measured: true, Relayed: 2, RelayedBytes: 300,
		Tasks: []api.TaskStats{web, web}, // as of two incarnations of the job
		Jobs:  []metrics.JobOnNode{{Name: "web", Project: "shop", Failures: 1, Restarts: 2}},
		Copies: []api.VolumeCopy{
			{Name: "db", Shows: new(now.Add(-time.Minute))}, {Name: "early", Shows: new(now.Add(time.Hour))}, {Name: "new"},
		},
		Disks: map[string]disk.Room{"data": {Size: 100, Free: 10}, "/hidden": {}},
		Requests: map[string]httpproxy.Requests{
			"web": {ByClass: [5]uint64{0, 2, 0, 0, 1}, Within: [6]uint64{1, 1, 2, 2, 2, 2}, Seconds: 11},
		},
	}
	const task = `{attempt="web.0@2",job_name="web",project="shop",task="web.0"}`
	families, _ := metrics.Families()
	wantSeries(t, n.Series(), families, fmt.Sprintf(`orch_disk_free_bytes{disk="data"} 10
orch_disk_size_bytes{disk="data"} 100
orch_domain_request_duration_seconds_bucket{job_name="web",le="0.005"} 1
orch_domain_request_duration_seconds_bucket{job_name="web",le="0.025"} 1
orch_domain_request_duration_seconds_bucket{job_name="web",le="0.1"} 2
orch_domain_request_duration_seconds_bucket{job_name="web",le="0.5"} 2
orch_domain_request_duration_seconds_bucket{job_name="web",le="2.5"} 2
orch_domain_request_duration_seconds_bucket{job_name="web",le="10"} 2
orch_domain_request_duration_seconds_bucket{job_name="web",le="+Inf"} 3
orch_domain_request_duration_seconds_sum{job_name="web"} 11
orch_domain_request_duration_seconds_count{job_name="web"} 3
orch_domain_requests_total{job_name="web",status="1xx"} 0
orch_domain_requests_total{job_name="web",status="2xx"} 2
orch_domain_requests_total{job_name="web",status="3xx"} 0
orch_domain_requests_total{job_name="web",status="4xx"} 0
orch_domain_requests_total{job_name="web",status="5xx"} 1
orch_job_failures_total{job_name="web",project="shop"} 1
orch_job_restarts_total{job_name="web",project="shop"} 2
orch_relayed_bytes_total 300
orch_relayed_connections 2
orch_task_cpu_seconds_total%[1]s 1.5
orch_task_disk_read_bytes_total%[1]s 7
orch_task_disk_written_bytes_total%[1]s 8
orch_task_memory_bytes%[1]s 2
orch_task_memory_limit_bytes%[1]s 3
orch_task_network_received_bytes_total%[1]s 5
orch_task_network_sent_bytes_total%[1]s 6
orch_task_pids%[1]s 4
orch_tasks_measured 1
orch_volume_copy_age_seconds{volume="db"} 60
orch_volume_copy_age_seconds{volume="early"} 0
`, task))
}

func TestCluster(t *testing.T) {
	away := api.Alert{Kind: api.AlertNodeAway, About: "node \"n2\"\n", Node: "n2"}
	c := metrics.Cluster{
		Alerts: []api.Alert{away, away}, // two members can have one name
		Nodes:  map[string]bool{"n1": true, "n2": false, "\xff": true},
		Jobs:   []metrics.Job{{Name: "web", Wanted: 3, Running: 2, Min: 1, Max: 8}},
		Domains: []api.DomainStatus{
			{Name: "shop.example.org", ExpiresAt: new(time.Unix(1000, 0))}, {Name: "wiki.lan"},
			{Name: "old.example.org", State: api.DomainIdle, ExpiresAt: new(time.Unix(1, 0))},
		},
	}
	_, families := metrics.Families()
	wantSeries(t, c.Series(), families, `orch_alert{about="node \"n2\"\n",job_name="",kind="node_away",node="n2",project="",volume=""} 1
orch_alerts 2
orch_domain_certificate_expiry_timestamp_seconds{domain="shop.example.org",project=""} 1000
orch_job_tasks_max{job_name="web",project=""} 8
orch_job_tasks_min{job_name="web",project=""} 1
orch_job_tasks_running{job_name="web",project=""} 2
orch_job_tasks_wanted{job_name="web",project=""} 3
orch_node_up{node="n1"} 1
orch_node_up{node="n2"} 0
`)
}

const metricsPage = "../../../api/rest/METRICS.md"

// ownPart begins the part of metricsPage that is made here. The tests of cmd/orch make the part before it.
const ownPart = "\n## Through any node\n"

func TestFamiliesAreDocumented(t *testing.T) {
	table := func(families []metrics.Family) string {
		rows := "| name | type | labels | meaning |\n|---|---|---|---|\n"
		for _, f := range families {
			kind := map[prometheus.ValueType]string{
				prometheus.CounterValue: "counter", prometheus.GaugeValue: "gauge", prometheus.UntypedValue: "histogram",
			}[f.Type]
			rows += fmt.Sprintf("| `%s` | %s | %s | %s |\n", f.Name, kind, strings.Join(f.Labels, ", "), f.Help)
		}
		return rows
	}
	node, cluster := metrics.Families()
	before, _, _ := strings.Cut(testkit.Read(t, metricsPage), ownPart)
	got := before + ownPart + "\n" +
		"`GET /v1/metrics/nodes/ID` returns the metrics above and below for any node. The job label is `job_name`, because Prometheus sets\n" +
		"`job` itself. The [list of targets](../../.github/docs/monitoring.md#prometheus) adds the labels `orch_cluster`, `via` and `node`.\n\n" +
		table(node) + "\n## The cluster\n\n" +
		"`GET /v1/metrics/cluster` returns cluster-wide metrics, so scrape it only once. Each node also reports its own view of the\n" +
		"cluster in `orch_jobs`, `orch_nodes_*`, `orch_tasks` and `orch_tasks_health`. Aggregate these with `max`, not `sum`.\n\n" +
		table(cluster)
	if got != testkit.Golden(t, metricsPage, got) {
		t.Errorf("%s is not what a node exports: make docs\n%s", metricsPage, got)
	}
}
