package nodes_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// recordedWork is a cluster of five nodes with a site, and with three jobs that record each of their runs: a single worker, a batch task
// that never ends, and a schedule with one run.
type recordedWork struct {
	*lab.Lab
	diary string
	due   time.Time   // of the scheduled run
	spare []*lab.Node // the nodes that have neither the worker nor the batch task
}

func startRecordedWork(t *testing.T) (context.Context, *recordedWork) {
	ctx, l := startUnpluggable(t, 5, lab.Config{})
	w := &recordedWork{Lab: l, diary: filepath.Join(l.Dir(), "diary"), spare: l.Nodes()}
	first := l.Nodes()[0]
	recording := func(name string, kind api.JobType) api.Job {
		job := smallSleeper(name, 1)
		job.Type = kind
		job.Command = []string{"/bin/sh", "-c", fmt.Sprintf("echo %s >>%s; exec sleep 100000", name, w.diary)}
		return job
	}

	rig.Place(ctx, t, l, first, smallSleeper("site", 2), rig.Patience)
	rig.Submit(ctx, t, first, recording("worker", api.ServiceJob))
	rig.Submit(ctx, t, first, recording("batch", api.BatchJob))
	w.awaitRuns(ctx, t, map[string]int{"worker": 1, "batch": 1})
	for _, job := range []string{"worker", "batch"} {
		rig.Eventually(ctx, t, "all nodes know that "+job+" runs", rig.Patience, func(ctx context.Context) error { return w.allKnow(ctx, job) })
		owner := rig.TasksOf(ctx, t, first, job)[0].Node
		w.spare = slices.DeleteFunc(w.spare, func(n *lab.Node) bool { return n.ID() == owner })
	}

	// The caller's fault begins before the run is due.
	w.due = time.Now().UTC().Add(time.Minute + 10*time.Second).Truncate(time.Minute)
	nightly := recording("nightly", api.BatchJob)
	nightly.Schedule = fmt.Sprintf("%d * * * *", w.due.Minute())
	rig.Submit(ctx, t, w.spare[0], nightly)
	return ctx, w
}

// allKnow returns an error unless each node lists a running task of the job.
func (w *recordedWork) allKnow(ctx context.Context, job string) error {
	for _, n := range w.Nodes() {
		tasks, err := n.Service().Tasks(ctx, api.TaskFilter{Job: job, State: api.Running})
		if err != nil || len(tasks) != 1 {
			return errors.Join(err, fmt.Errorf("got %d running tasks on %s, want 1", len(tasks), n.Name))
		}
	}
	return nil
}

// checkRuns returns an error unless each job has run as often as wanted.
func (w *recordedWork) checkRuns(want map[string]int) error {
	diary, err := os.ReadFile(w.diary)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	got := map[string]int{}
	for job := range strings.FieldsSeq(string(diary)) {
		got[job]++
	}
	if !maps.Equal(got, want) {
		return fmt.Errorf("got the runs %v, want %v", got, want)
	}
	return nil
}

func (w *recordedWork) awaitRuns(ctx context.Context, t *testing.T, want map[string]int) {
	t.Helper()
	rig.Eventually(ctx, t, "the jobs have run", rig.Patience, func(context.Context) error { return w.checkRuns(want) })
}

func TestCutOffNodeRepeatsNoWork(t *testing.T) { testCutOff(t, 1) }

func TestCutOffPairRepeatsNoWork(t *testing.T) { testCutOff(t, 2) }

// testCutOff cuts off so many of five nodes, until they have given up all others and the scheduled run is overdue.
func testCutOff(t *testing.T, count int) {
	idle := rig.ParallelLong(t)
	ctx, w := startRecordedWork(t)
	minority := w.spare[:count]
	majority := slices.DeleteFunc(w.Nodes(), func(n *lab.Node) bool { return slices.Contains(minority, n) })

	must(t, w.Cut(ctx, &lab.Cut{From: minority, To: majority, BothWays: true, Loss: lab.Silence}))
	idle()
	for _, n := range minority {
		rig.Eventually(ctx, t, n.Name+" gives up the majority", rig.Patience, func(ctx context.Context) error {
			if got := countEvents(ctx, t, n, api.EventNodeFailed); got < len(majority) {
				return fmt.Errorf("got %d failed nodes, want %d", got, len(majority))
			}
			return nil
		})
	}
	serves(ctx, t, w.Lab, "site", 2, minority)

	once := map[string]int{"worker": 1, "batch": 1, "nightly": 1}
	w.awaitRuns(ctx, t, once)
	must(t, lab.Throughout(ctx, 8*time.Second, func() error { return w.checkRuns(once) }))

	must(t, w.Mend(ctx))
	must(t, w.AwaitReady(ctx))
	must(t, lab.Throughout(ctx, 2*time.Second, func() error { return w.checkRuns(once) }))
}

func TestLastNodeTakesOverFromKilled(t *testing.T) { testLastNode(t, (*lab.Lab).KillHosts) }

func TestLastNodeTakesOverFromUnplugged(t *testing.T) { testLastNode(t, (*lab.Lab).UnplugHosts) }

// A hostFault ends several hosts at once, and calls began at that moment.
type hostFault func(l *lab.Lab, ctx context.Context, began func(), nodes ...*lab.Node) error

// testLastNode ends four of five nodes at once.
func testLastNode(t *testing.T, fault hostFault) {
	idle := rig.ParallelLong(t)
	ctx, w := startRecordedWork(t)
	last := w.spare[0]

	must(t, fault(w.Lab, ctx, func() {}, rig.Others(w.Lab, last)...))
	idle()
	serves(ctx, t, w.Lab, "site", 2, []*lab.Node{last})
	w.awaitRuns(ctx, t, map[string]int{"worker": 2, "batch": 2, "nightly": 1})
}
