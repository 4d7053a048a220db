package reconcile_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// When an agent dies, another one on the same machine ends its containers: a running one if the
// table does not want it there any more, and an exited one if its logs need not be kept.
func TestLeftover(t *testing.T) {
	now := time.UnixMilli(1763842000000)
	job := func(life uint64, removed, stopped bool) *record.Job {
		j := &record.Job{Spec: api.NewJob(), Stopped: stopped, Removed: removed}
		j.Spec.Name, j.Spec.Replicas, j.Stamp.Major = "web", 2, life
		return j
	}
	owned := func(owner string, epoch uint64) *record.Assignment {
		return &record.Assignment{State: api.Running, Stamp: gossip.Stamp{Major: epoch, Mid: owner}}
	}
	accepted := func(owner string, epoch uint64) *record.Assignment {
		a := owned(owner, epoch)
		a.State = api.Accepted
		return a
	}
	container := func(slot int) runtime.Container {
		return runtime.Container{Labels: runtime.Labels{Job: "web", Incarnation: 7, Slot: slot, Epoch: 3, Node: "dead"}}
	}
	exited := func(slot int, ago time.Duration) runtime.Container {
		c := container(slot)
		c.State, c.FinishedAt = runtime.Exited, now.Add(-ago)
		return c
	}
	for _, tt := range []struct {
		name  string
		c     runtime.Container
		job   *record.Job
		slot  *record.Assignment
		known bool
		gone  bool
		want  string
	}{
		{"the dead node still has the slot", container(0), job(7, false, false), owned("dead", 3), true, false, ""},
		{"the slot has no record", container(0), job(7, false, false), nil, true, false, ""},
		{"another node runs the slot, with a higher epoch", container(0),
			job(7, false, false), owned("other", 4), true, false, "the task is assigned to another node"},
		{"another node runs the slot, with a lower epoch", container(0),
			job(7, false, false), owned("other", 1), true, false, "the task is assigned to another node"},
		{"another node has the slot, and does not run it yet", container(0), job(7, false, false), accepted("other", 4), true, false, ""},
		{"the job was scaled down", container(2), job(7, false, false), owned("dead", 3), true, false, "the task is no longer needed"},
		{"the job is stopped", container(0), job(7, false, true), owned("dead", 3), true, false, "the task is no longer needed"},
		{"the job was removed", container(0), job(7, true, false), owned("dead", 3), true, false, "its job was removed"},
		{"the job was removed and created again", container(0), job(8, false, false), nil, true, false, "its job was removed"},
		{"nobody knows the job", container(0), nil, nil, true, false, "its job is unknown"},
		{"this node does not know the job, but others may", container(0), nil, nil, false, false, ""},
		{"nobody knows the life of the job", container(0), job(6, false, false), nil, true, false, "its job is unknown"},
		{"this node does not know the life of the job, but others may", container(0), job(6, false, false), nil, false, false, ""},
		{"exited, and another node runs the slot", exited(0, 0), job(7, false, false), owned("other", 4), true, false, ""},
		{"exited, and the slot is not wanted", exited(2, record.LogRetention), job(7, false, false), nil, true, false, ""},
		{"exited more than a day ago", exited(0, record.LogRetention+1), job(7, false, false),
			owned("dead", 3), true, false, "its log retention period has expired"},
		{"exited, and the job was removed", exited(0, 0), job(7, true, false), nil, true, false, "its job was removed"},
		{"exited, and nobody knows the job", exited(0, 0), nil, nil, true, false, "its job is unknown"},
		{"exited, and this node does not know the job, but others may", exited(0, record.LogRetention+1), nil, nil, false, true, ""},
		{"exited, and the node is gone for good", exited(0, 0), job(7, false, false),
			owned("dead", 3), true, true, "its node has left the cluster"},
		{"running, and the node is gone for good", container(0), job(7, false, false), accepted("other", 4), true, true, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			o := reconcile.Leftover{Container: tt.c, Job: tt.job, Slot: tt.slot, NodeGone: tt.gone, AllJobsKnown: tt.known, Now: now}
			if got := o.WhyRemove().String(); got != tt.want {
				t.Errorf("WhyRemove() = %q, want %q", got, tt.want)
			}
		})
	}
}
