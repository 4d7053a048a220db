package commands_test

import (
	"context"
	"encoding/csv"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func TestForms(t *testing.T) {
	for line, want := range map[string]string{
		"ps -o name": "web.0\nweb.1\nweb.2\n",
		"ps --format {{.ID}}\\t{{.NodeName}}:{{.State}}":                 "web.0\tvps1:running\nweb.1\thome:running\nweb.2\t:pending\n",
		"ps --format {{.Resources.Memory}} web -f state=pending":         "64MiB\n",
		"ps -q -f state=pending -f state=running -f node=home":           "web.1\n",
		"ps -q -f state=pending -f state=lost":                           "web.2\n",
		"jobs --format {{.Name}}={{.Status.Running}}/{{.Status.Wanted}}": "nightly=0/5\nweb=2/3\n",
		"jobs --format {{.Labels.tier}}":                                 "\nfront\n",
		"jobs -q -f type=batch -f type=service -f label=tier":            "web\n",
		"nodes -q -f driver=process -f driver=docker -f status=draining": "Hc81LmPq\n",
		"nodes -q --no-trunc -f status=unreachable":                      "12D3KooWJk29dQwErest\n",
		"nodes -q --no-trunc -f status=failed":                           "12D3KooWJk29dQwErest\n",
		"scale -d web=1 --format {{.Name}}={{.Replicas}}":                "web=1\n",
		"scale -d web=1 nightly=2 -o name":                               "web\nnightly\n",
		"jobs --format table_{{.Name}}\\t{{upper_.Status.State}}":        "NAME     STATE\nnightly  COMPLETE\nweb      DEGRADED\n",
		"version --format {{.Server.Version}}":                           "9.9.9\n",
	} {
		words := strings.Split(line, " ")
		for i := range words {
			words[i] = strings.ReplaceAll(words[i], "_", " ")
		}
		clitest.Orch(clitest.ExampleCluster(), words...).Want(t, exit.Done).WantOut(t, want)
	}
}

func TestOneHeaderForSeveralJobs(t *testing.T) {
	got := clitest.Orch(clitest.ExampleCluster(), strings.Fields("scale -d web=1 nightly=2 -o table")...)
	if strings.Count(got.Out, "NAME") != 1 || strings.Count(got.Out, "\n") != 3 || got.Code != 0 {
		t.Errorf("got %s, want one table of two jobs", got.Text())
	}
}

// TestCSV reads the output with a CSV reader, whatever characters are in it.
func TestCSV(t *testing.T) {
	f := clitest.ExampleCluster()
	reason := "said \"no\", twice;\nand \x1b[2J"
	f.TasksAt = clitest.Steps([]api.Task{clitest.Because(clitest.Task(0, api.Pending, ""), reason), clitest.Task(1, api.Running, "n1")})
	for _, line := range []string{"ps -o csv", "jobs -o csv", "nodes -o csv", "version -o csv"} {
		got := clitest.Orch(f, strings.Fields(line)...)
		rows, err := csv.NewReader(strings.NewReader(got.Out)).ReadAll()
		if err != nil || len(rows) < 2 || got.Code != 0 {
			t.Fatalf("%s: %v in %s", line, err, got.Text())
		}
		if line != "ps -o csv" {
			continue
		}
		first := map[string]string{}
		for i, key := range rows[0] {
			first[key] = rows[1][i]
		}
		for key, want := range map[string]string{"id": "web.0", "memory": "67108864", "cpus": "0.25",
			"node_name": "", "since": "2026-01-02T16:40:06Z",
			"reason": `said "no", twice;\nand \x1b[2J`} {
			if first[key] != want {
				t.Errorf("%s: got %q, want %q", key, first[key], want)
			}
		}
	}
}

// A spreadsheet would run a cell that begins like a formula.
func TestCSVHasNoFormulas(t *testing.T) {
	for reason, want := range map[string]string{
		"=HYPERLINK(\"http://x\")": "'=HYPERLINK(\"http://x\")",
		"+1+cmd":                   "'+1+cmd",
		"-2+3":                     "'-2+3",
		"@SUM(1)":                  "'@SUM(1)",
		"\t=1":                     `\t=1`,
		"\r=1":                     `\r=1`,
		"-12.5":                    "-12.5",
		"a=1":                      "a=1",
	} {
		f := clitest.ExampleCluster()
		f.TasksAt = clitest.Steps([]api.Task{clitest.Because(clitest.Task(0, api.Pending, ""), reason)})
		got := clitest.Orch(f, "ps", "-o", "csv")
		rows, err := csv.NewReader(strings.NewReader(got.Out)).ReadAll()
		if err != nil || len(rows) != 2 {
			t.Fatalf("%q: %v in %s", reason, err, got.Text())
		}
		if cell := rows[1][slices.Index(rows[0], "reason")]; cell != want {
			t.Errorf("%q: got the cell %q, want %q", reason, cell, want)
		}
	}
}

func TestNDJSON(t *testing.T) {
	for _, line := range []string{"nodes -o ndjson", "nodes --format json"} {
		got := clitest.Orch(clitest.ExampleCluster(), strings.Fields(line)...)
		lines := strings.Split(strings.TrimSpace(got.Out), "\n")
		if len(lines) != 4 {
			t.Fatalf("%s: got %s, want a line for each of four nodes", line, got.Text())
		}
		for _, one := range lines {
			var n api.Node
			if err := json.Unmarshal([]byte(one), &n); err != nil || n.Name == "" {
				t.Errorf("%s: got %q (%v)", line, one, err)
			}
		}
	}
}

func TestColour(t *testing.T) {
	const green = "\x1b[32mrunning\x1b[0m"
	for _, c := range []struct {
		args     string
		terminal bool
		env      map[string]string
		want     bool
	}{
		{"ps", false, nil, false},
		{"ps", true, nil, true},
		{"ps", true, map[string]string{"NO_COLOR": "1"}, false},
		{"ps", true, map[string]string{"TERM": "dumb"}, false},
		{"ps --color never", true, nil, false},
		{"ps --color always", false, map[string]string{"NO_COLOR": "1"}, true},
		{"ps -o csv --color always", true, nil, false},
	} {
		got := clitest.Call(clitest.ExampleCluster(), clitest.Setup{Args: strings.Fields(c.args), Terminal: c.terminal, Env: c.env})
		if strings.Contains(got.Out, green) != c.want || got.Code != 0 {
			t.Errorf("%s (terminal %v, %v): got %q, want colours: %v", c.args, c.terminal, c.env, got.Out, c.want)
		}
	}
	plain, painted := clitest.Orch(clitest.ExampleCluster(), "ps"), clitest.Orch(clitest.ExampleCluster(), "ps", "--color", "always")
	stripped := strings.NewReplacer("\x1b[32m", "", "\x1b[33m", "", "\x1b[31m", "", "\x1b[0m", "").Replace(painted.Out)
	if stripped != plain.Out {
		t.Errorf("colours move the columns: got\n%s\nwant\n%s", stripped, plain.Out)
	}
}

// watched returns what a command with --watch prints in some seconds.
func watched(t *testing.T, f *clitest.Fake, onTerminal bool, line string) (got clitest.Result) {
	t.Helper()
	testkit.InVirtualTime(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 3500*time.Millisecond)
		defer cancel()
		got = clitest.Call(f, clitest.Setup{Ctx: ctx, Terminal: onTerminal, Now: func() time.Time { return time.Now().UTC() }, Args: strings.Fields(line)})
	})
	return got
}

func TestWatchPrintsChanges(t *testing.T) {
	starting, running := clitest.Task(0, api.Starting, "home"), clitest.Task(0, api.Running, "home")
	other := clitest.Task(1, api.Running, "vps1")
	one := func(ts ...api.Task) []api.Task { return ts }
	polls := clitest.Steps(one(starting, other), one(starting, other), one(running, other), one(other))
	got := watched(t, clitest.NewCluster(polls), false, "ps -w --format {{.ID}}:{{.State}}")
	got.WantOut(t, "web.0:starting\nweb.1:running\nweb.0:running\n") // each change once
	got = watched(t, clitest.NewCluster(polls), false, "ps -w")
	lines := strings.Split(strings.TrimSpace(got.Out), "\n")
	if len(lines) != 5 || !strings.HasPrefix(lines[0], "TIME ") ||
		!strings.HasPrefix(lines[3], "2000-01-01T00:00:02Z  web.0  home  running") ||
		lines[4] != "2000-01-01T00:00:03Z  web.0@1  gone" {
		t.Errorf("got\n%s\nwant a header, two tasks, a change, and that one is gone", got.Out)
	}
	got = watched(t, clitest.NewCluster(polls), false, "ps -w -o csv")
	if rows := strings.Count(got.Out, "\n"); rows != 4 {
		t.Errorf("got %d lines of CSV, want a header and 3:\n%s", rows, got.Out)
	}
	got = watched(t, clitest.NewCluster(polls), true, "ps -w")
	if strings.Count(got.Out, "\x1b[H\x1b[2JTASK") != 4 {
		t.Errorf("on a terminal: got %q, want four pictures", got.Out)
	}
}

func TestWatchWarnsOnce(t *testing.T) {
	f := clitest.NewCluster(clitest.Steps([]api.Task{clitest.Task(0, api.Running, "home")}))
	f.OwnView.Isolated = true
	got := watched(t, f, false, "ps -w -q")
	if n := strings.Count(got.Err, "cannot reach any other node"); n != 2 || got.Out != "web.0\n" {
		t.Errorf("got %s, want to be warned at the beginning and the end", got.Text())
	}
}

func TestUnsyncedNodesAreTold(t *testing.T) {
	f := clitest.ExampleCluster()
	f.OwnView.Synced = false
	clitest.Orch(f, "jobs").Want(t, exit.Done, "warning: node vps1 has not synced with another node since it started")
}

// With -o json, errors are JSON as well.
func TestErrorsAreProblemsInJSON(t *testing.T) {
	for line, want := range map[string]string{
		"ps -o json nosuch":         `"status":404,"detail":"there is no job nosuch","instance":"","code":"job_not_found"`,
		"rm -o ndjson nosuch":       `"status":404,"detail":"there is no job nosuch","instance":"","code":"job_not_found"`,
		"ps --format json nosuch":   `"status":404,"detail":"there is no job nosuch","instance":"","code":"job_not_found"`,
		"ps -w -o json":             `"status":400,"detail":"-w and -o json cannot be used together; use -o ndjson to stream JSON","instance":"","code":"bad_request"`,
		"jobs -o json -f colour=no": `"status":400,"detail":"invalid filter \"colour\": must be one of type, status, project, label","instance":"","code":"bad_request"`,
	} {
		got := clitest.Orch(clitest.ExampleCluster(), strings.Fields(line)...)
		if got.Out != "" || got.Code == 0 || !strings.Contains(got.Err, want) || !json.Valid([]byte(got.Err)) {
			t.Errorf("orch %s: got %s\nwant %s", line, got.Text(), want)
		}
	}
}
