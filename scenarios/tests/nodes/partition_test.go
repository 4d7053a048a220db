package nodes_test

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestPartition cuts a single link, which moves nothing, and then splits five nodes into two
// and three: with packets that are lost, and with connections that are refused. Each side runs
// all tasks, except those that are frozen, and takes requests. Once the network is mended, each
// task runs once, and the frozen ones have never moved.
func TestPartition(t *testing.T) {
	rig.ParallelLong(t)
	rig.NeedNetwork(t)
	ctx, l := rig.StartLab(t, 5, lab.Config{Network: true})
	left, right := l.Nodes()[:2], l.Nodes()[2:]
	frozen := rig.Sleeper("cold", 5)
	frozen.OnPartition = "freeze"
	rig.Submit(ctx, t, left[0], frozen)
	rig.Submit(ctx, t, right[0], rig.Sleeper("web", 6))
	rig.Settle(ctx, t, l, "cold", 5, rig.Patience)
	rig.Settle(ctx, t, l, "web", 6, rig.Patience)
	cold, web := copiesOf(t, l, "cold"), copiesOf(t, l, "web")

	must(t, l.Cut(ctx, &lab.Cut{From: left[:1], To: left[1:], BothWays: true, Loss: lab.Silence}))
	must(t, lab.Throughout(ctx, 5*time.Second, func() error { return unmoved(t, l, "web", web) }))
	must(t, l.Mend(ctx))
	must(t, l.AwaitReady(ctx))

	for _, loss := range []lab.Loss{lab.Silence, lab.Refusal} {
		t.Run(string(loss), func(t *testing.T) {
			few, many, old := "few-"+string(loss), "many-"+string(loss), "old-"+string(loss)
			rig.Place(ctx, t, l, right[0], rig.Sleeper(old, 3), rig.Patience)
			must(t, l.Cut(ctx, &lab.Cut{From: left, To: right, BothWays: true, Loss: loss}))
			for _, side := range [][]*lab.Node{left, right} {
				serves(ctx, t, l, "web", 6, side)
			}
			for job, at := range map[string]*lab.Node{few: left[0], many: right[0]} {
				w, err := at.Service().Submit(ctx, rig.Sleeper(job, 2), api.WriteOptions{})
				if err != nil || w.Disks > 3 || w.Durable() != (job == many) {
					t.Errorf("submit %s: on %d of %d disks, %v", job, w.Disks, w.Wanted, err)
				}
			}
			if _, err := left[1].Service().Remove(ctx, old, api.WriteOptions{}); err != nil {
				t.Errorf("remove a job in the minority: %v", err)
			}
			must(t, lab.Throughout(ctx, 2*time.Second, func() error { return unmoved(t, l, "cold", cold) }))

			must(t, l.Mend(ctx))
			for job, replicas := range map[string]int{"cold": 5, "web": 6, few: 2, many: 2} {
				rig.Settle(ctx, t, l, job, replicas, rig.Patience)
			}
			rig.Eventually(ctx, t, "the job that one side removed is gone", rig.Patience,
				func(ctx context.Context) error { return l.CheckGone(ctx, old) })
			must(t, l.AwaitReady(ctx))
			must(t, unmoved(t, l, "cold", cold))
			lasts(ctx, t, l, "web", 6)
		})
	}
}

// lasts waits until a job is as it should be for three seconds. Right after the network is mended
// a node may still find another one dead that it could not hear before.
func lasts(ctx context.Context, t *testing.T, l *lab.Lab, job string, want int) {
	t.Helper()
	rig.Eventually(ctx, t, job+" stays as it should be", rig.Patience, func(ctx context.Context) error {
		return lab.Throughout(ctx, 3*time.Second, func() error { return l.CheckJob(ctx, job, want) })
	})
}

// serves waits until want tasks of a job run on the nodes of one side. Each of these nodes must
// say so, and the process table must show the tasks.
func serves(ctx context.Context, t *testing.T, l *lab.Lab, job string, want int, side []*lab.Node) {
	t.Helper()
	rig.Eventually(ctx, t, fmt.Sprintf("%s and %d others run all of %s", side[0].Name, len(side)-1, job),
		rig.Patience, func(ctx context.Context) error {
			procs, err := l.Procs()
			if err != nil {
				return err
			}
			for _, n := range side {
				tasks, err := n.Service().Tasks(ctx, api.TaskFilter{Job: job, State: api.Running})
				if err != nil {
					return err
				}
				here := 0
				for _, task := range tasks {
					runs := slices.ContainsFunc(procs, func(p lab.Proc) bool {
						return p.Node == task.Node && filepath.Base(p.Dir) == task.ContainerID
					})
					if owner := l.NodeByID(task.Node); slices.Contains(side, owner) && runs {
						here++
					}
				}
				if here != want {
					return fmt.Errorf("%s sees %d of %d there: %s", n.Name, here, want, lab.Brief(tasks))
				}
			}
			return nil
		})
}

// copiesOf returns the running copies of a job, from the process table: the task of each by the
// directory of the copy.
func copiesOf(t *testing.T, lab *lab.Lab, job string) map[string]string {
	t.Helper()
	procs, err := lab.Procs()
	must(t, err)
	copies := map[string]string{}
	for _, p := range procs {
		if id, err := api.ParseTaskID(p.Task); err == nil && id.Job == job {
			copies[p.Dir] = p.Task
		}
	}
	return copies
}

// unmoved returns an error if a job has other copies than before.
func unmoved(t *testing.T, lab *lab.Lab, job string, before map[string]string) error {
	t.Helper()
	if now := copiesOf(t, lab, job); !maps.Equal(now, before) {
		return fmt.Errorf("the copies of %s became %v, want %v", job, now, before)
	}
	return nil
}
