package nodes_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestFirstHourOfAnOperator is the first hour of a person who knows Nomad or Swarm and relies on
// exit codes: of a repeated join, of deployments, of a drain, and of a cluster that has lost most
// of its nodes.
func TestFirstHourOfAnOperator(t *testing.T) {
	rig.Parallel(t)
	ctx, lab := rig.StartLab(t, 5, lab.Config{Resources: api.Resources{CPUs: 2000, Memory: 1 << 30}})
	first, second := lab.Nodes()[0], lab.Nodes()[1]
	types := rig.Typist(ctx, t, lab, first)
	token, err := lab.TokenFile(ctx)
	must(t, err)

	// A playbook that runs again changes nothing.
	out := rig.Typist(ctx, t, lab, second)(0, "join", first.GossipAddr(), "--token-file", token)
	rig.Says(t, "a second join", out.Stdout+out.Stderr, "already a member (5 nodes)")

	// The exit code of a deployment says how it went. It comes at once if nothing fits.
	sleep := []string{"--driver", "process", "--", "sleep", "100000"}
	types(0, append([]string{"run", "--name", "web", "--replicas", "3", "--stable", "100ms", "--update-monitor", "1s"}, sleep...)...)
	rig.Says(t, "a check", types(0, "check").Stderr, "5 of 5 nodes answered, 1 job, 3 containers: no problems found")
	out = types(5, append([]string{"run", "--name", "big", "-m", "64g"}, sleep...)...)
	rig.Says(t, "a job that fits nowhere", out.Stderr, "64GiB", "1GiB", "Pending tasks will start")
	if out.Took > time.Minute { // it has waited for its timeout
		t.Errorf("it took %s to see that nothing fits", out.Took)
	}
	out = types(4, append([]string{"run", "--name", "web"}, sleep...)...)
	rig.Says(t, "a name that is taken", out.Stderr, "error: cannot run web: the job already exists",
		"hint: choose another --name; or to update the existing job, run: orch --api ", " update web -- COMMAND;")
	types(0, "run", "--name", "fine", "--type", "batch", "--driver", "process", "--", "true")
	types(6, "run", "--name", "wrong", "--type", "batch", "--restart", "no", "--driver", "process", "--", "false")
	types(2, append([]string{"run", "--name", "web.1"}, sleep...)...)
	types(3, "rm", "nothing")

	// A drain ends when the node is empty.
	types(0, "node", "drain", "n3")
	rig.Says(t, "drained", types(0, "nodes").Stdout, "drained")
	if tasks := types(0, "ps", "-q", "--filter", "node=n3", "--filter", "state=running").Stdout; tasks != "" {
		t.Errorf("n3 has drained and has %q", tasks)
	}
	types(0, "node", "resume", "n3")

	// Monitoring.
	for path, words := range map[string][]string{"/healthz": {"ok"}, "/readyz": {"ready"}, "/metrics": {"# HELP orch_", "# TYPE orch_"}} {
		rig.Says(t, path, fetch(ctx, t, first, path), words...)
	}

	// Four of five nodes die. The last one still takes requests, and says what they are worth.
	for _, n := range lab.Nodes()[1:] {
		must(t, lab.KillHost(ctx, n))
	}
	out = types(0, append([]string{"run", "--name", "late", "--timeout", "1m", "--stable", "100ms"}, sleep...)...)
	rig.Says(t, "a job on one disk of three", out.Stderr, "1 of 3")
	rig.Settle(ctx, t, lab, "web", 3, rig.Patience)
	rig.Says(t, "nodes", types(0, "nodes").Stdout, "unreachable")
	rig.Says(t, "a check", types(5, "check").Stderr, "1 of 5 nodes answered", "no violation, 4 silent")
	types(0, "node", "rm", "n5")
}

// TestFirstHourOfAStudent is the first hour of a person who wants to know how it works: a job is
// submitted with plain HTTP, its logs are followed while a host dies, and the reasons and events
// are read as lines of JSON.
func TestFirstHourOfAStudent(t *testing.T) {
	rig.Parallel(t)
	ctx, lab := rig.StartLab(t, 3, lab.Config{})
	first := lab.Nodes()[0]
	types := rig.Typist(ctx, t, lab, first)

	body := `{"name":"web","replicas":6,"driver":"process","command":["sh","-c","echo hello from $ORCH_TASK@$ORCH_EPOCH; exec sleep 86400"]}`
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+first.APIAddr()+"/v1/jobs", strings.NewReader(body))
	must(t, err)
	req.Header.Set("Content-Type", "application/json")
	res, err := http.DefaultClient.Do(req)
	must(t, err)
	defer res.Body.Close()
	if res.StatusCode != http.StatusCreated || res.Header.Get("Orch-Durable") != "3/3" {
		t.Errorf("POST /v1/jobs: %s on %s disks, want 201 on 3/3", res.Status, res.Header.Get("Orch-Durable"))
	}
	rig.Settle(ctx, t, lab, "web", 6, rig.Patience)

	var moved api.Task
	for _, task := range rig.TasksOf(ctx, t, first, "web") {
		if task.Node != first.ID() {
			moved = task
		}
	}
	binary, err := rig.OrchBinary()
	must(t, err)
	var shown, notes rig.Buffer
	follow := exec.CommandContext(ctx, binary, "logs", "-f", "-n", "all", "--api", first.APIAddr(), "web")
	follow.Stdout, follow.Stderr = &shown, &notes
	must(t, follow.Start())
	await(&shown, ctx, t, moved.ID+" | hello from "+moved.ID+"@1\n")
	must(t, lab.KillHost(ctx, lab.NodeByID(moved.Node)))
	await(&shown, ctx, t, moved.ID+" | hello from "+moved.ID+"@2\n")
	await(&notes, ctx, t, moved.NodeName+": logs are missing (node unreachable): ")
	must(t, follow.Process.Signal(os.Interrupt))
	var exit *exec.ExitError
	if err := follow.Wait(); !errors.As(err, &exit) || exit.ExitCode() != 130 {
		t.Errorf("orch logs -f after Ctrl-C: %v, want exit status 130", err)
	}
	rig.Settle(ctx, t, lab, "web", 6, rig.Patience)

	sheets := objects(t, types(0, "explain", "--all", "web", "-o", "ndjson").Stdout)
	if len(sheets) == 0 {
		t.Error("there are no sheets")
	}
	for _, sheet := range sheets {
		if sheet["id"] == nil || sheet["bids"] == nil {
			t.Errorf("a sheet without its id or its bids: %v", sheet)
		}
	}
	seen := map[any]bool{}
	for _, event := range objects(t, types(0, "events", "-o", "ndjson").Stdout) {
		seen[event["type"]] = true
		if event["time"] == nil || event["seen"] == nil || event["mono_ns"] == nil {
			t.Errorf("an event without its times: %v", event)
		}
	}
	for _, kind := range []string{"job.created", "task.running", "node.failed"} {
		if !seen[kind] {
			t.Errorf("no event tells of %s: %v", kind, seen)
		}
	}
}

// await waits until the program has written text.
func await(b *rig.Buffer, ctx context.Context, t *testing.T, text string) {
	t.Helper()
	rig.Eventually(ctx, t, fmt.Sprintf("%q is shown", text), rig.Patience, func(context.Context) error {
		if got := b.String(); !strings.Contains(got, text) {
			return fmt.Errorf("there is only %.2000q", got)
		}
		return nil
	})
}

// objects parses lines of JSON.
func objects(t *testing.T, text string) []map[string]any {
	t.Helper()
	var all []map[string]any
	for l := range strings.Lines(text) {
		var o map[string]any
		if err := json.Unmarshal([]byte(l), &o); err != nil {
			t.Fatalf("%v in line %q", err, l)
		}
		all = append(all, o)
	}
	return all
}

// fetch returns the body of a path of a node's API. The status must be 200.
func fetch(ctx context.Context, t *testing.T, n *lab.Node, path string) string {
	t.Helper()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.APIAddr()+path, nil)
	must(t, err)
	res, err := http.DefaultClient.Do(req)
	must(t, err)
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	must(t, err)
	if res.StatusCode != http.StatusOK {
		t.Errorf("GET %s: %s\n%s", path, res.Status, b)
	}
	return string(b)
}
