package docker_test

import (
	"context"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

func TestDockerTakeOverMachineDies(t *testing.T) { takesOver(t, killMachine, restartAgent) }

func TestDockerTakeOverUnitIsSignalled(t *testing.T) { takesOver(t, signalUnit, restartAgent) }

func TestDockerTakeOverAgentHangs(t *testing.T) {
	takesOver(t,
		func(_ context.Context, t testing.TB, lab *lab.Lab, n *lab.Node) { must(t, lab.Pause(n)) },
		func(_ context.Context, lab *lab.Lab, n *lab.Node) error { return lab.Resume(n) })
}

func restartAgent(ctx context.Context, lab *lab.Lab, n *lab.Node) error {
	return lab.Restart(ctx, n)
}

// takesOver runs a task that writes rows to a volume with copies, and loses its machine, or only the agent there. The task has
// to come back by itself, with all rows up to the moment that orch ps names, and after the earlier one has ended. When the machine is
// back, it keeps the later rows in a volume of its own. Package year checks in virtual time how long that takes.
func takesOver(t *testing.T, lose func(context.Context, testing.TB, *lab.Lab,
	*lab.Node), mend func(context.Context, *lab.Lab, *lab.Node) error) {
	parallelQuiet(t) // on a busy machine, the rows do not end within a second of the moment
	two, three := secondEngine(t, dockertest.SecondConfig{}), secondEngine(t, dockertest.SecondConfig{})
	ctx, lab := rig.StartDocker(t, 3, lab.Config{Engines: map[string]string{"n2": two.Host(), "n3": three.Host()}})
	data := strings.ToLower(filepath.Base(lab.Dir())) + "-data" // other tests use the first engine too
	db := rig.Boxes(t, "db", 1, "rows", "/data/rows")
	db.Volumes = []api.Volume{{Type: "volume", Source: data, Target: "/data"}}
	db.Copies, db.CopyEvery, db.FailoverAfter = 2, api.Duration(10*time.Second), api.Duration(time.Minute)
	rig.Place(ctx, t, lab, lab.Nodes()[0], db, rig.EngineTime)
	primary := rig.NodeOf(ctx, t, lab, "db.0")
	awaitOutput(ctx, t, lab, primary, 2*rig.EngineTime, 2, data+` .*copy, \d+s old`, "volume", "ls")

	died := time.Now()
	lose(ctx, t, lab, primary)
	asked := rig.Others(lab, primary)[0]
	reader := rig.OnCall{T: t, Ctx: ctx, Lab: lab, At: asked}
	const coming = "after 1m0s, the task fails over to the node with the newest copy"
	unserved := reader.Sees("task_unserved/db", coming)
	reader.Follows(unserved, coming)
	moment, _ := copyMoment(rig.AwaitTask(ctx, t, asked, "db.0", 3*time.Minute, func(now api.Task) bool {
		_, fromCopy := copyMoment(now)
		return now.State == api.Running && fromCopy
	}))
	task := rig.TaskAt(ctx, t, asked, "db.0")
	took := task.StartedAt.Sub(died)
	var rows, last int64
	rig.Eventually(ctx, t, "its rows", rig.EngineTime, func(ctx context.Context) error {
		out, err := lab.Orch(ctx, "logs", "db.0", "--api", asked.APIAddr())
		if err == nil {
			_, err = fmt.Sscanf(out.Stdout, "found %d %d", &rows, &last)
		}
		return err
	})
	t.Logf("back after %s, with %d rows: the last one is %s after the moment that ps names, and that is %s before the death",
		took, rows, time.UnixMilli(last).Sub(moment), died.Sub(moment))
	if at := time.UnixMilli(last); at.Before(moment.Add(-time.Second)) || at.After(moment.Add(time.Second)) || rows == 0 {
		t.Errorf("it found %d rows up to %s, and orch ps names %s", rows, at.UTC(), moment)
	}

	for _, c := range containersOf(ctx, t, lab, primary) {
		if state := inspect(ctx, t, c.Engine, c.ID).State; state.Running ||
			state.FinishedAt >= task.StartedAt.UTC().Format(time.RFC3339Nano) {
			t.Errorf("the task has started at %s, and the earlier one is %s since %s", task.StartedAt, state.Status, state.FinishedAt)
		}
	}

	seesEnd(reader, unserved)
	reader.Follows(reader.Sees("copy_missing/"+data, "1 of the 2 copies"), "has 1 of 2 copies")

	must(t, mend(ctx, lab, primary))
	// the later rows are kept; further mentions are part of the match
	awaitOutput(ctx, t, lab, asked, 2*rig.EngineTime, 1, `(?s)`+data+`\.`+primary.Name+`-.*`, "volume", "ls")
	aside := reader.Sees("data_set_aside/"+data+"."+primary.Name, "may exist nowhere else")
	reader.Follows(aside, aside.Volume, "set aside: ")
	reader.Types(0, "volume", "rm", aside.Volume)
	seesEnd(reader, aside)
	reader.SeesNone("volume " + data)
}

// copyMoment returns the moment of the copy with which a task has started, as orch ps names it.
func copyMoment(task api.Task) (moment time.Time, ok bool) {
	_, rest, _ := strings.Cut(task.Reason, "started from a snapshot taken at ")
	text, _, _ := strings.Cut(rest, ";")
	moment, err := time.Parse(time.RFC3339, text)
	return moment, err == nil
}

// signalUnit sends SIGTERM to the fence of a node, as systemctl kill does. The agent is killed, so that the others do not wait
// for it to restart.
func signalUnit(ctx context.Context, t testing.TB, lab *lab.Lab, n *lab.Node) {
	t.Helper()
	fence, err := strconv.Atoi(testkit.Read(t, filepath.Join(n.DataDir, "warden", "warden")))
	must(t, err)
	must(t, lab.Kill(ctx, n))
	must(t, syscall.Kill(fence, syscall.SIGTERM))
}

// killMachine kills the agent of a node and its containers, as the death of a machine does.
func killMachine(ctx context.Context, t testing.TB, lab *lab.Lab, n *lab.Node) {
	t.Helper()
	must(t, lab.Kill(ctx, n))
	for _, c := range containersOf(ctx, t, lab, n) {
		if c.Runs() {
			must(t, c.Engine.ContainerKill(ctx, c.ID, "KILL"))
		}
	}
}
