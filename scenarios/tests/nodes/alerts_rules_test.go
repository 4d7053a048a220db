package nodes_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

const (
	ruleInterval = 15 * time.Second // how far apart scrapes are said to be; a test takes them much faster
	ruleScrapes  = 8                // after so many intervals the rule has to fire
)

// The shipped rule fires on the series of a crash loop, although the task moves from node to node.
func TestCrashLoopFiresTheRule(t *testing.T) {
	if _, err := exec.LookPath("promtool"); err != nil {
		t.Skip("needs promtool, of Debian's package prometheus")
	}
	rig.Parallel(t)
	ctx, l := rig.StartLab(t, 2, lab.Config{})
	from := l.Nodes()[0]
	web := rig.Sleeper("web", 1)
	web.Command = []string{"sh", "-c", "exit 3"}
	rig.Submit(ctx, t, from, web)

	var scrapes [][]string // from the first one with an alert on
	named := map[string]bool{}
	rig.Eventually(ctx, t, "the alert outlasts a move of its task", rig.Patience, func(ctx context.Context) error {
		alerts, err := from.Service().Alerts(ctx)
		testkit.Must(t, err)
		for _, a := range alerts {
			if a.Kind == api.AlertTaskCrashing && a.Node != "" {
				named[a.Node] = true
			}
		}
		if len(named) > 0 {
			scrapes = append(scrapes, alertSeries(ctx, t, from))
		}
		if len(named) < 2 || len(scrapes) <= ruleScrapes {
			return fmt.Errorf("it has named %v in %d scrapes", named, len(scrapes))
		}
		return nil
	})
	wantRuleFires(ctx, t, scrapes)
}

// alertSeries returns the series of orch_alert that n has now.
func alertSeries(ctx context.Context, t *testing.T, n *lab.Node) (all []string) {
	t.Helper()
	text, err := n.Raw(ctx, "/v1/metrics/cluster")
	testkit.Must(t, err)
	for line := range strings.Lines(string(text)) {
		if series, ok := strings.CutSuffix(line, " 1\n"); ok && strings.HasPrefix(series, "orch_alert{") {
			all = append(all, series)
		}
	}
	return all
}

// wantRuleFires has promtool check that one alert about the job web fires in time, and to the last of the scrapes.
func wantRuleFires(ctx context.Context, t *testing.T, scrapes [][]string) {
	t.Helper()
	values := map[string][]string{} // by series
	for i, all := range scrapes {
		for _, series := range all {
			if values[series] == nil {
				values[series] = slices.Repeat([]string{"stale"}, len(scrapes))
			}
			values[series][i] = "1"
		}
	}

	type object = map[string]any
	var input, checks []object
	for series, all := range values {
		input = append(input, object{"series": series, "values": strings.Join(all, " ")})
	}
	for i := ruleScrapes; i < len(scrapes); i++ {
		at := time.Duration(i) * ruleInterval
		checks = append(checks, object{
			"expr":      `count(ALERTS{alertname="OrchNeedsAttention",alertstate="firing",job_name="web"})`,
			"eval_time": at.String(), "exp_samples": []object{{"value": 1}},
		})
	}
	rules, err := filepath.Abs("../../../api/monitoring/rules.yml")
	testkit.Must(t, err)
	text, err := json.Marshal(object{
		"rule_files": []string{rules}, "evaluation_interval": ruleInterval.String(),
		"tests": []object{{"interval": ruleInterval.String(), "input_series": input, "promql_expr_test": checks}},
	})
	testkit.Must(t, err)
	file := filepath.Join(t.TempDir(), "loop.yml") // JSON is YAML
	testkit.Write(t, file, string(text))
	if out, err := exec.CommandContext(ctx, "promtool", "test", "rules", file).CombinedOutput(); err != nil {
		t.Errorf("promtool: %v\n%s\nthe series: %v", err, out, values)
	}
}
