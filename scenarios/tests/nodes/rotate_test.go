package nodes_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestAStolenMachine puts a machine out of its cluster. Tasks elsewhere go on, a member that was away gets in again with
// the new token, and the stolen machine does not, whatever it tries.
func TestAStolenMachine(t *testing.T) {
	rig.Parallel(t)
	ctx, l := rig.StartLab(t, 4, lab.Config{})
	first, away, stolen := l.Nodes()[0], l.Nodes()[2], l.Nodes()[3]
	types := func(code int, args ...string) lab.Output {
		t.Helper()
		out, err := l.Orch(ctx, args...)
		must(t, err)
		if out.Code != code {
			t.Errorf("orch %v: %+v, want exit code %d", args, out, code)
		}
		return out
	}
	old, err := l.TokenFile(ctx)
	must(t, err)
	job := rig.Sleeper("web", 4)
	job.FailoverAfter = api.Duration(time.Second)
	rig.Place(ctx, t, l, first, job, rig.Patience)
	here := func(task api.Task) bool { return task.Node == first.ID() }
	tasks := rig.TasksOf(ctx, t, first, "web")
	before := tasks[slices.IndexFunc(tasks, here)]
	must(t, l.Kill(ctx, away))
	must(t, lab.Eventually(ctx, "three are alive", func() error { return sees(ctx, first, 3) }))

	rig.Says(t, "without an answer", types(2, "token", "rotate", "--without", stolen.Name, "--api", first.APIAddr()).Stderr, "--yes")
	out := types(0, "token", "rotate", "--without", stolen.Name, "--yes", "--api", first.APIAddr())
	rig.Says(t, "it", out.Stderr, "Nodes with the new secret: 2", away.Name+" is unreachable", "orch join")
	must(t, lab.Eventually(ctx, "the stolen node is alone", func() error { return sees(ctx, stolen, 1) }))
	rig.Says(t, "the old token", types(8, "join", first.GossipAddr(), "--token-file", old, "--data-dir",
		t.TempDir(), "--ports", strconv.Itoa(away.Base), "--drivers", "process").Stderr, "wrong token")

	// The member that was away meets the stolen machine, and learns what that wants. It must not tell the others.
	must(t, l.Restart(ctx, away))
	if _, err := stolen.Service().CreateToken(ctx, api.TokenRequest{Name: "evil", Role: api.AdminRole}); err != nil {
		t.Fatal(err)
	}
	if _, err := stolen.Service().Submit(ctx, rig.Sleeper("evil", 1), api.WriteOptions{}); err != nil {
		t.Fatal(err)
	}
	must(t, lab.Eventually(ctx, "the member that was away knows the job of the stolen machine", func() error {
		_, err := away.Service().Job(ctx, "evil")
		return err
	}))
	next := filepath.Join(t.TempDir(), "token")
	token := types(0, "token", "--data-dir", first.DataDir).Stdout
	testkit.Write(t, next, token)
	if out := joinAt(ctx, t, l, away, first.GossipAddr(), next); out.Code != 0 {
		t.Errorf("the member that was away: %+v", out)
	}
	must(t, lab.Eventually(ctx, "three are in the cluster", func() error { return sees(ctx, first, 3) }))
	must(t, lab.Eventually(ctx, "four tasks run, none of them on the stolen node", func() error {
		running := 0
		for _, task := range rig.TasksOf(ctx, t, first, "web") {
			if task.State == api.Running && task.Node != stolen.ID() {
				running++
			}
		}
		if running != 4 {
			return fmt.Errorf("%d do", running)
		}
		return nil
	}))
	if tokens, err := first.Service().Tokens(ctx); err != nil || len(tokens) > 0 {
		t.Errorf("the cluster has the tokens %+v, %v of the stolen machine", tokens, err)
	}
	if _, err := first.Service().Job(ctx, "evil"); api.CodeOf(err) != api.JobNotFound {
		t.Errorf("the cluster has a job of the stolen machine: %v", err)
	}
	rig.Says(t, "orch recover", types(0, "recover", "--api", first.APIAddr()).Stdout, "evil")
	if now := rig.TaskAt(ctx, t, first, before.ID); now.Attempt != before.Attempt || now.PID != before.PID || now.Restarts != before.Restarts {
		t.Errorf("a task of a node that stays is %+v, want that it went on as %+v", now, before)
	}
}
