package metrics_test

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
)

// These tests are about the files for Prometheus and Grafana in this directory.
const monitoring = "../../../api/monitoring/"

// targetLabels are the labels that the list of targets gives to all series.
var targetLabels = []string{"instance", "orch_cluster", "via"}

// documented returns the labels of each metric in metricsPage, which other tests compare with what nodes export.
func documented(t *testing.T) map[string][]string {
	t.Helper()
	labels := map[string][]string{"up": {"node"}}
	ofNodes, ofCluster, _ := strings.Cut(testkit.Read(t, metricsPage), "\n## The cluster\n")
	row := regexp.MustCompile("(?m)^\\| `(\\w+)` \\| \\w+ \\| (.*?) \\|")
	for part, added := range map[string][]string{ofNodes: {"node"}, ofCluster: nil} {
		for _, m := range row.FindAllStringSubmatch(part, -1) {
			labels[m[1]] = slices.Concat(added, word.FindAllString(m[2], -1))
		}
	}
	return labels
}

// A query is one of a panel of the dashboard.
type query struct{ Expr, LegendFormat string }

func dashboardQueries(t *testing.T) (all []query) {
	t.Helper()
	var dashboard struct{ Panels []struct{ Targets []query } }
	testkit.Must(t, json.Unmarshal([]byte(testkit.Read(t, monitoring+"grafana.json")), &dashboard))
	for _, p := range dashboard.Panels {
		all = append(all, p.Targets...)
	}
	if len(all) == 0 {
		t.Fatal("the dashboard has no queries")
	}
	return all
}

var (
	word       = regexp.MustCompile(`\w+`)
	metricName = regexp.MustCompile(`\borch_\w+|\bup\b`)
	labelNames = regexp.MustCompile(`(?:by|without|on) \(([^)]*)\)|(\w+)!?="|\$labels\.(\w+)|{{(\w+)}}`)
)

// Each metric that a rule or a panel names exists, and one of them has each label that it names.
func TestQueriesNameWhatIsExported(t *testing.T) {
	labelsOf := documented(t)
	texts := strings.Split(testkit.Read(t, monitoring+"rules.yml"), "- alert:")[1:]
	for _, q := range dashboardQueries(t) {
		texts = append(texts, q.Expr+" "+q.LegendFormat)
	}
	for _, text := range texts {
		known := slices.Clone(targetLabels)
		for _, name := range metricName.FindAllString(text, -1) {
			labels, ok := labelsOf[name]
			known = append(known, labels...)
			if !ok && !slices.Contains(targetLabels, name) {
				t.Errorf("there is no metric %s: %s", name, text)
			}
		}
		for _, m := range labelNames.FindAllStringSubmatch(text, -1) {
			for _, label := range word.FindAllString(strings.Join(m[1:], " "), -1) {
				if !slices.Contains(known, label) {
					t.Errorf("no metric has the label %s: %s", label, text)
				}
			}
		}
	}
}

func promtool(t *testing.T, args ...string) {
	t.Helper()
	if _, err := exec.LookPath("promtool"); err != nil {
		t.Skip("needs promtool, of Debian's package prometheus")
	}
	if out, err := exec.CommandContext(t.Context(), "promtool", args...).CombinedOutput(); err != nil {
		t.Errorf("promtool %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

func TestRules(t *testing.T) {
	cases := testkit.Read(t, "testdata/rules_test.yml")
	for _, m := range regexp.MustCompile(`- alert: (\w+)`).FindAllStringSubmatch(testkit.Read(t, monitoring+"rules.yml"), -1) {
		if !strings.Contains(cases, "alertname: "+m[1]+"\n        exp_alerts:") {
			t.Errorf("no case makes %s fire", m[1])
		}
	}
	promtool(t, "test", "rules", "testdata/rules_test.yml")
}

func TestConfigurationOfTheManual(t *testing.T) {
	_, config, _ := strings.Cut(testkit.Read(t, "../../../.github/docs/monitoring.md"), "```yaml\n")
	config, _, _ = strings.Cut(config, "```")
	if !strings.Contains(config, "http_sd_configs") {
		t.Fatalf("the configuration is %q", config)
	}
	file := filepath.Join(t.TempDir(), "prometheus.yml")
	testkit.Write(t, file, config)
	promtool(t, "check", "config", "--syntax-only", file)
}

// Each panel has a result, and the same one for a cluster that is scraped through two nodes as for one that is scraped through one.
func TestPanelsCountOnce(t *testing.T) {
	type object = map[string]any
	queries := dashboardQueries(t)
	var series, checks []object
	for name, labels := range documented(t) {
		if !slices.ContainsFunc(queries, func(q query) bool { return strings.Contains(q.Expr, name+"{") }) {
			continue
		}
		if slices.Contains([]string{"orch_jobs", "orch_nodes_alive", "orch_nodes_known", "orch_tasks", "orch_tasks_health"}, name) {
			t.Errorf("a panel has %s, which each node has for the whole cluster", name)
		}
		var own strings.Builder
		for _, label := range labels {
			fmt.Fprintf(&own, `,%s="x"`, label)
		}
		for _, target := range []string{`orch_cluster="one",via="a"`, `orch_cluster="two",via="a"`, `orch_cluster="two",via="b"`} {
			series = append(series, object{"series": name + "{" + target + own.String() + "}", "values": fmt.Sprintf("%d+1x10", len(name))})
		}
	}
	for _, q := range queries {
		in := func(cluster string) string {
			return strings.NewReplacer("$cluster", cluster, "$__rate_interval", "5m").Replace(q.Expr)
		}
		checks = append(checks, object{
			"expr": fmt.Sprintf("sum(%s) == bool sum(%s)", in("one"), in("two")), "eval_time": "10m", "exp_samples": []object{{"value": 1}},
		})
	}
	text, err := json.Marshal(object{"tests": []object{{"interval": "1m", "input_series": series, "promql_expr_test": checks}}})
	testkit.Must(t, err)
	file := filepath.Join(t.TempDir(), "panels.yml") // JSON is YAML
	testkit.Write(t, file, string(text))
	promtool(t, "test", "rules", file)
}
