package smoke_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestAgentsRestart kills an agent and starts it again: its tasks are the processes that
// they were. Then all hosts lose power right after a job was removed. The first node that is back
// says that it sees no other, and that its table may be old. Once all are back, the removed job
// stays removed, and each task of the other one runs once.
func TestAgentsRestart(t *testing.T) {
	rig.Parallel(t)
	ctx, l := rig.StartLab(t, 3, lab.Config{})
	for name, replicas := range map[string]int{"web": 6, "gone": 3} {
		job := rig.Sleeper(name, replicas)
		job.FailoverAfter = api.Duration(30 * time.Second)
		rig.Place(ctx, t, l, l.Nodes()[0], job, rig.Patience)
	}

	victim := rig.Fullest(ctx, t, l, "web")
	tasks, procs := rig.Identities(ctx, t, l)
	same := func() error {
		if _, now := rig.Identities(ctx, t, l); !maps.Equal(now, procs) {
			return fmt.Errorf("the processes became %v, want %v", now, procs)
		}
		return nil
	}
	must(t, l.Kill(ctx, victim))
	must(t, lab.Throughout(ctx, time.Second, same))
	rig.BringBack(ctx, t, l, victim)
	rig.Settle(ctx, t, l, "web", 6, rig.Patience)
	must(t, lab.Throughout(ctx, time.Second, same))
	if now, _ := rig.Identities(ctx, t, l); !maps.Equal(now, tasks) {
		t.Errorf("after the restart the tasks are %v, want %v", now, tasks)
	}

	w, err := victim.Service().Remove(ctx, "gone", api.WriteOptions{})
	must(t, l.PowerCut(ctx))
	if err != nil || !w.Durable() {
		t.Fatalf("remove = %+v, %v, want it on all disks that it takes", w, err)
	}
	if procs, err := l.Procs(); err != nil || len(procs) > 0 || len(l.Alive()) > 0 {
		t.Fatalf("after the power cut: %v, %v, %d agents, want nothing", procs, err, len(l.Alive()))
	}
	first := l.Nodes()[0]
	must(t, l.Restart(ctx, first))
	rig.Eventually(ctx, t, "the first node says that it is alone", rig.Patience, func(ctx context.Context) error {
		c, err := first.Service().Cluster(ctx)
		if err == nil && (c.Nodes != api.NodeCount{Known: 3, Alive: 1} || !c.Isolated || c.Synced) {
			err = fmt.Errorf("it says %+v", c)
		}
		return err
	})
	rig.BringBack(ctx, t, l, l.Nodes()[1:]...)
	rig.Settle(ctx, t, l, "web", 6, rig.Patience)
	must(t, lab.Throughout(ctx, 2*time.Second, func() error {
		return errors.Join(l.CheckGone(ctx, "gone"), l.CheckJob(ctx, "web", 6))
	}))
}
