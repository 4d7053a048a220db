package nodes_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/util/timing"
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

func startRecordedWork(t *testing.T, cfg lab.Config) (context.Context, *recordedWork) {
	ctx, l := startUnpluggable(t, 5, cfg)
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

// awaitFailures waits until n has given up so many nodes.
func awaitFailures(ctx context.Context, t *testing.T, n *lab.Node, want int) {
	t.Helper()
	rig.Eventually(ctx, t, n.Name+" gives up the majority", rig.Patience, func(ctx context.Context) error {
		if got := countEvents(ctx, t, n, api.EventNodeFailed); got < want {
			return fmt.Errorf("got %d failed nodes, want %d", got, want)
		}
		return nil
	})
}

func TestCutOffNodeRepeatsNoWork(t *testing.T) { testCutOff(t, 1) }

func TestCutOffPairRepeatsNoWork(t *testing.T) { testCutOff(t, 2) }

// testCutOff cuts off so many of five nodes, until they have given up all others and the scheduled run is overdue.
func testCutOff(t *testing.T, count int) {
	idle := rig.ParallelLong(t)
	ctx, w := startRecordedWork(t, lab.Config{})
	minority := w.spare[:count]
	majority := slices.DeleteFunc(w.Nodes(), func(n *lab.Node) bool { return slices.Contains(minority, n) })

	must(t, w.Cut(ctx, &lab.Cut{From: minority, To: majority, BothWays: true, Loss: lab.Silence}))
	idle()
	for _, n := range minority {
		awaitFailures(ctx, t, n, len(majority))
	}
	serves(ctx, t, w.Lab, "site", 2, minority)

	once := map[string]int{"worker": 1, "batch": 1, "nightly": 1}
	w.awaitRuns(ctx, t, once)
	must(t, lab.Throughout(ctx, 8*time.Second, func() error { return w.checkRuns(once) }))

	must(t, w.Mend(ctx))
	must(t, w.AwaitReady(ctx))
	must(t, lab.Throughout(ctx, 2*time.Second, func() error { return w.checkRuns(once) }))
}

// besideARouter configures a lab whose nodes share a subnet with their default router.
func besideARouter() lab.Config { return lab.Config{Places: []lab.Place{lab.Home1}} }

// All address lookups of a node that has lost its subnet fail, as if the others had lost power.
func TestCutOffNodeWithCarrierRepeatsNoWork(t *testing.T) {
	idle := rig.ParallelLong(t)
	ctx, w := startRecordedWork(t, besideARouter())
	alone := w.spare[0]

	must(t, w.Detach(ctx, alone))
	idle()
	awaitFailures(ctx, t, alone, 4)
	serves(ctx, t, w.Lab, "site", 2, []*lab.Node{alone})

	once := map[string]int{"worker": 1, "batch": 1, "nightly": 1}
	w.awaitRuns(ctx, t, once)
	must(t, lab.Throughout(ctx, 15*time.Second, func() error { return w.checkRuns(once) }))
}

var (
	powerOrders = flag.Uint64("power.orders", 1, "how many orders TestNodesLosePowerInTurn draws")
	powerSeed   = flag.Uint64("power.seed", 1, "the seed of its first order")
)

// Four of five nodes lose power, five to twenty seconds apart. A router is between any two, so no address lookup shows a death.
func TestNodesLosePowerInTurn(t *testing.T) {
	idle := rig.ParallelLong(t)
	idle() // the nodes mostly wait
	for i := range *powerOrders {
		seed := *powerSeed + i
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			testPowerCutsInTurn(t, rand.New(rand.NewPCG(seed, 0)))
		})
	}
}

func testPowerCutsInTurn(t *testing.T, rng *rand.Rand) {
	ctx, l := startUnpluggable(t, 5, lab.Config{Places: []lab.Place{lab.Public}})
	nodes := l.Nodes()
	rng.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	last := nodes[4]

	batch := smallSleeper("batch", 3)
	batch.Type = api.BatchJob
	jobs := []api.Job{smallSleeper("site", 2), batch}
	for i := range nodes {
		jobs = append(jobs, smallSleeper(fmt.Sprint("worker", i), 1))
	}
	for i, job := range jobs {
		rig.Submit(ctx, t, nodes[i%len(nodes)], job)
		serves(ctx, t, l, job.Name, job.Replicas, nodes)
	}

	trace := filepath.Join(l.Dir(), "report")
	report := smallSleeper("report", 1)
	report.Type, report.Schedule, report.Command = api.BatchJob, "* * * * *", []string{"touch", trace}
	rig.Submit(ctx, t, nodes[0], report)

	var cutAt time.Time
	for _, n := range nodes[:4] {
		// Half of the gaps are the shortest, which is the hardest.
		gap := 5*time.Second + time.Duration(rng.IntN(2)*rng.IntN(16))*time.Second
		timing.Sleep(ctx, time.Until(cutAt.Add(gap)))
		must(t, l.UnplugHosts(ctx, func() { cutAt = time.Now() }, n))
	}

	must(t, os.RemoveAll(trace))
	for _, job := range jobs {
		serves(ctx, t, l, job.Name, job.Replicas, []*lab.Node{last})
	}
	t.Logf("%s runs all tasks %v after the last power cut", last.Name, time.Since(cutAt).Round(time.Second))
	rig.Eventually(ctx, t, "the schedule continues", rig.Patience, func(context.Context) error {
		_, err := os.Stat(trace)
		return err
	})
}

func TestLastNodeTakesOverFromKilled(t *testing.T) {
	testLastNode(t, lab.Config{}, (*lab.Lab).KillHosts)
}

func TestLastNodeTakesOverFromUnplugged(t *testing.T) {
	testLastNode(t, lab.Config{}, (*lab.Lab).UnplugHosts)
}

func TestLastNodeTakesOverBesideARouter(t *testing.T) {
	testLastNode(t, besideARouter(), (*lab.Lab).UnplugHosts)
}

// A hostFault ends several hosts at once, and calls began at that moment.
type hostFault func(l *lab.Lab, ctx context.Context, began func(), nodes ...*lab.Node) error

// testLastNode ends four of five nodes at once.
func testLastNode(t *testing.T, cfg lab.Config, fault hostFault) {
	idle := rig.ParallelLong(t)
	ctx, w := startRecordedWork(t, cfg)
	last := w.spare[0]

	must(t, fault(w.Lab, ctx, func() {}, rig.Others(w.Lab, last)...))
	idle()
	serves(ctx, t, w.Lab, "site", 2, []*lab.Node{last})
	w.awaitRuns(ctx, t, map[string]int{"worker": 2, "batch": 2, "nightly": 1})
}
