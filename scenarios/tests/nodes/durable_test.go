package nodes_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// The environment variables of TestAcknowledgedIsKept.
const (
	durableRounds = "ORCH_DURABLE_ROUNDS" // 10 without it
	durableSeed   = "ORCH_DURABLE_SEED"   // decides on victims, jobs and delays; 1 without it
)

// envNumber returns the number in an environment variable, or otherwise if that is not set.
func envNumber(t *testing.T, name string, otherwise int) int {
	t.Helper()
	s := os.Getenv(name)
	if s == "" {
		return otherwise
	}
	n, err := strconv.Atoi(s)
	must(t, err)
	return n
}

// TestAcknowledgedIsKept kills the node that took a write as soon as it has answered, or
// before that, and sometimes another node with it. The survivors know at once what was
// acknowledged. The last write is made while three of the five nodes hang, and then all lose
// power: the write is on as many disks as the answer said, and every node knows it once all
// are back. A removed job stays removed. If a request had no answer, all nodes still agree.
func TestAcknowledgedIsKept(t *testing.T) {
	rig.Parallel(t)
	rounds, seed := envNumber(t, durableRounds, 10), uint64(envNumber(t, durableSeed, 1))
	t.Logf("%s=%d %s=%d", durableRounds, rounds, durableSeed, seed)
	_, l := rig.NewLab(t, lab.Config{})
	ctx := rig.Deadline(t, 5*rig.Patience+time.Duration(rounds)*2*time.Second)
	must(t, l.Start(ctx, 5))
	k := &killer{t: t, lab: l, journal: newJournal(), back: map[*lab.Node]chan error{}}
	began := time.Now()
	for i := range rounds {
		k.rand = rand.New(rand.NewPCG(seed, uint64(i))) // how one round ends does not change what the next draws
		k.round(ctx, i)
	}
	took := time.Since(began)
	k.awaitBack(l.Nodes()...)
	must(t, l.AwaitReady(ctx))

	order := l.Nodes()
	rand.New(rand.NewPCG(seed, uint64(rounds))).Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	for _, n := range order[:3] {
		hang(ctx, t, l, n)
	}
	w, err := write(ctx, order[3], "last", "v")
	must(t, l.PowerCut(ctx))
	must(t, err)
	if got := len(holders(t, l, "last", "v")); w.Disks != 2 || w.Wanted != 3 || got < w.Disks {
		t.Errorf("with two nodes left, the answer says %d of %d disks and %d have the write; want 2 of 3, and that they do",
			w.Disks, w.Wanted, got)
	}
	k.journal.note("last", "v", w, nil)
	must(t, bootAll(ctx, l, order))
	must(t, l.AwaitReady(ctx))
	rig.Eventually(ctx, t, "after the power cut all know what was acknowledged",
		rig.Patience, func(ctx context.Context) error { return k.journal.agreed(ctx, l) })
	must(t, lab.Throughout(ctx, 2*time.Second, func() error { return k.journal.agreed(ctx, l) }))
	t.Logf("%d rounds in %s, %d kills: %s", rounds, took.Round(time.Millisecond), k.kills, k.journal)
	if kept := k.journal.disks[3]; kept < rounds/2 {
		t.Errorf("only %d of %d writes were acknowledged on three disks: the test shows little", kept, rounds)
	}
}

// A killer makes writes and kills the nodes that take them.
type killer struct {
	t       *testing.T
	lab     *lab.Lab
	rand    *rand.Rand
	journal *journal
	back    map[*lab.Node]chan error // nodes that are starting again; each gets one value
	kills   int
}

// round makes one write, kills the node that took it, and checks the others.
func (k *killer) round(ctx context.Context, i int) {
	k.t.Helper()
	all := k.lab.Nodes()
	asked := all[i%len(all)]
	victims := []*lab.Node{asked}
	if i%4 == 1 {
		victims = append(victims, all[(i+1+k.rand.IntN(len(all)-1))%len(all)])
	}
	k.awaitBack(victims...)
	if len(k.back)+len(victims) > 2 { // at most two of the three disks may be away
		k.awaitBack(all...)
	}
	what := k.what(i)
	w, err := k.writeAndKill(ctx, i, what, victims)
	disks := k.journal.note(what.job, what.version, w, err)
	if i%5 != 4 && err != nil {
		k.t.Fatalf("round %d: %s was to bring %s to %q: %v", i, asked.Name, what.job, what.version, err)
	}
	for _, n := range all {
		if !n.Running() || k.back[n] != nil || (err == nil && disks <= len(victims)) {
			continue // the node is down, or the write is only on disks of victims
		}
		rig.Eventually(ctx, k.t, fmt.Sprintf("round %d: %s knows what was acknowledged", i, n.Name),
			rig.Patience, func(ctx context.Context) error {
				_, err := k.journal.heldBy(ctx, n)
				return err
			})
	}
	for _, n := range victims {
		done := make(chan error, 1)
		k.back[n] = done
		go func() { done <- k.lab.Restart(ctx, n) }()
	}
}

// A change is a job and its new version.
type change struct{ job, version string }

// what returns the change for a round: a new job, or the removal or change of an existing one.
// It does not change a job again that a request without an answer may have changed, since either
// change could win. A removal always wins.
func (k *killer) what(i int) change {
	all, settled := k.journal.there()
	switch {
	case i%3 == 1 && len(all) > 0:
		return change{all[k.rand.IntN(len(all))], removed}
	case i%3 == 2 && len(settled) > 0:
		return change{settled[k.rand.IntN(len(settled))], fmt.Sprintf("v%d", i)}
	}
	return change{fmt.Sprintf("job-%d", i), "v1"}
}

// writeAndKill sends the write to the first victim, and kills all victims as soon as it has
// answered. In every fifth round it kills them a few milliseconds after the request.
func (k *killer) writeAndKill(ctx context.Context, i int, what change, victims []*lab.Node) (w api.Written, err error) {
	answered := make(chan struct{})
	go func() {
		defer close(answered)
		w, err = write(ctx, victims[0], what.job, what.version)
	}()
	if i%5 == 4 {
		<-time.After(time.Duration(k.rand.IntN(4000)) * time.Microsecond)
	} else {
		<-answered
	}
	var kills errgroup.Group
	for _, n := range victims {
		kills.Go(func() error { return k.lab.Kill(ctx, n) })
	}
	must(k.t, kills.Wait())
	k.kills += len(victims)
	<-answered
	return w, err
}

// awaitBack waits until the given nodes are ready, if they are starting again.
func (k *killer) awaitBack(nodes ...*lab.Node) {
	k.t.Helper()
	for _, n := range nodes {
		if done := k.back[n]; done != nil {
			must(k.t, <-done)
			delete(k.back, n)
		}
	}
}
