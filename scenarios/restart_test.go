package scenarios_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// TestAgentsRestart kills an agent and starts it again: its tasks are the processes that
// they were. Then all hosts lose power right after a job was removed. The first node that is back
// says that it sees no other, and that its table may be old. Once all are back, the removed job
// stays removed, and each task of the other one runs once.
func TestAgentsRestart(t *testing.T) {
	parallel(t)
	ctx, l := startLab(t, 3, lab.Config{})
	for name, replicas := range map[string]int{"web": 6, "gone": 3} {
		job := sleeper(name, replicas)
		job.FailoverAfter = api.Duration(30 * time.Second)
		place(ctx, t, l, l.Nodes()[0], job, patience)
	}

	victim := fullest(ctx, t, l, "web")
	tasks, procs := identities(ctx, t, l)
	same := func() error {
		if _, now := identities(ctx, t, l); !maps.Equal(now, procs) {
			return fmt.Errorf("the processes became %v, want %v", now, procs)
		}
		return nil
	}
	must(t, l.Kill(ctx, victim))
	must(t, lab.Throughout(ctx, time.Second, same))
	bringBack(ctx, t, l, victim)
	settle(ctx, t, l, "web", 6, patience)
	must(t, lab.Throughout(ctx, time.Second, same))
	if now, _ := identities(ctx, t, l); !maps.Equal(now, tasks) {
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
	eventually(ctx, t, "the first node says that it is alone", patience, func(ctx context.Context) error {
		c, err := first.Service().Cluster(ctx)
		if err == nil && (c.Nodes != api.NodeCount{Known: 3, Alive: 1} || !c.Isolated || c.Synced) {
			err = fmt.Errorf("it says %+v", c)
		}
		return err
	})
	bringBack(ctx, t, l, l.Nodes()[1:]...)
	settle(ctx, t, l, "web", 6, patience)
	must(t, lab.Throughout(ctx, 2*time.Second, func() error {
		return errors.Join(l.CheckGone(ctx, "gone"), l.CheckJob(ctx, "web", 6))
	}))
}

// identities are the process number and start time of each task of web as the API has them,
// by attempt, and of each process of the lab as the system has them, by number.
func identities(ctx context.Context, t *testing.T, lab *lab.Lab) (tasks map[string]string, procs map[int]string) {
	t.Helper()
	tasks, procs = map[string]string{}, map[int]string{}
	for _, n := range lab.Alive() {
		for _, task := range tasksOf(ctx, t, n, "web") {
			if task.StartedAt != nil && task.Node == n.ID() {
				tasks[task.Attempt] = fmt.Sprintf("%d since %s", task.PID, task.StartedAt.UTC().Format(time.RFC3339Nano))
			}
		}
	}
	all, err := lab.Procs()
	must(t, err)
	for _, p := range all {
		procs[p.PID] = fmt.Sprintf("%s@%d since %s", p.Task, p.Epoch, p.Started)
	}
	return tasks, procs
}
