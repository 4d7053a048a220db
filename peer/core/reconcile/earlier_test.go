package reconcile_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// If an attempt has failed while an earlier copy of the task still runs, the node with that copy
// says so in the record of the slot, and also when the copy has ended. So users see what serves the
// slot.
func TestReconcileServes(t *testing.T) {
	failed := func(owner api.NodeID, e *record.OldInstance) func(*localWorld) {
		return func(w *localWorld) { w.record(3, owner, api.Failed).OldInstance = e }
	}
	with := func(state runtime.State, change func(*localWorld)) func(*localWorld) {
		return func(w *localWorld) {
			change(w)
			w.held("c2", 2, state).Labels.TemplateHash = "old"
		}
	}
	mine, others := &record.OldInstance{Epoch: 2, Node: me, ContainerID: "c2", StartedAt: nodetest.Now},
		&record.OldInstance{Epoch: 1, Node: "third", ContainerID: "c1"}
	known := func(w *localWorld, runs bool, restarts int) *record.OldInstance { // its specification is known
		e := &record.OldInstance{Epoch: 2, Node: me, ContainerID: "c2", Hash: w.job.Hash}
		w.OldInstanceRestarts[w.job.Slot(0)] = reconcile.Restarts{Epoch: 2, Count: restarts, At: w.Now.Add(-time.Second)}
		if runs {
			e.StartedAt = nodetest.Now
		}
		return e
	}
	besideGroup := func(wasStopped bool, arrival time.Duration) func(*localWorld) { // arrival counts from the copy's end
		return func(w *localWorld) {
			with(runtime.Exited, failed("other", known(w, false, 1)))(w)
			endedAt := w.Now
			w.Now = w.Now.Add(time.Second)
			if wasStopped {
				w.StopRequested = map[string]time.Time{"c2": endedAt}
			}
			w.GroupArrivedSince = func(_ record.SlotKey, since time.Time) bool { return endedAt.Add(arrival).After(since) }
		}
	}
	runLocal(t, []localTest{
		{"the record names no copy", with(runtime.Running, failed("other", nil)), []string{"serve web.0@3 by web.0@2"}},
		{"the node's own record names no copy", with(runtime.Running, failed(me, nil)), []string{"serve web.0@3 by web.0@2"}},
		{"the record names the copy", with(runtime.Running, failed("other", mine)), nil},
		{"the record names a copy of another node", with(runtime.Running, failed("other", others)), nil},
		{"the copy has exited", with(runtime.Exited, failed("other", mine)), []string{"nothing serves web.0@3"}},
		{"the copy is gone", failed("other", mine), []string{"nothing serves web.0@3"}},
		{"the engine does not answer", func(w *localWorld) { failed("other", mine)(w); w.unlisted() }, nil},
		{"the next attempt is starting",
			with(runtime.Exited, func(w *localWorld) { w.record(3, "other", api.Starting).OldInstance = mine }), nil},
		{"the copy is healthy", func(w *localWorld) {
			with(runtime.Running, failed("other", mine))(w)
			w.Containers[0].Health = runtime.Healthy
		}, []string{"serve web.0@3 by web.0@2"}},
		{"the copy is not healthy any more", func(w *localWorld) {
			healthy := *mine
			healthy.HealthyAt = nodetest.Now
			with(runtime.Running, failed("other", &healthy))(w)
			w.Containers[0].Health, w.Containers[0].HealthReport = runtime.Unhealthy, "no answer"
		}, []string{"stop web.0@2: unhealthy: no answer [c2] (grace 4s)"}},
		{"the copy is not healthy yet", func(w *localWorld) {
			with(runtime.Running, failed("other", mine))(w)
			w.Containers[0].Health = runtime.Unhealthy
		}, nil},
		{"the copy has exited, and is started again", func(w *localWorld) {
			with(runtime.Exited, failed("other", known(w, true, 0)))(w)
		}, []string{"nothing serves web.0@3 for a moment"}},
		{"the pause is over", func(w *localWorld) {
			with(runtime.Exited, failed("other", known(w, false, 1)))(w)
			w.Now = w.Now.Add(time.Second)
		}, []string{"start web.0@2 (restarts 2)"}},
		{"the node stopped the copy, and then took another job of the group",
			besideGroup(true, time.Second), []string{"nothing serves web.0@3"}},
		{"the node stopped the copy beside another job of the group", besideGroup(true, -time.Second), []string{"start web.0@2 (restarts 2)"}},
		{"the copy crashed beside another job of the group", besideGroup(false, -time.Second), []string{"start web.0@2 (restarts 2)"}},
		{"the pause is not over", func(w *localWorld) {
			with(runtime.Exited, failed("other", known(w, false, 1)))(w)
		}, nil},
		{"the copy was started again too often", func(w *localWorld) {
			with(runtime.Exited, failed("other", known(w, true, 3)))(w)
		}, []string{"nothing serves web.0@3"}},
		{"the copy has to stop first, which was not known when the attempt was accepted", func(w *localWorld) {
			w.record(3, me, api.Accepted).OldInstance = known(w, true, 0)
			w.OldInstanceRestarts = nil
			old := w.held("c2", 2, runtime.Running)
			old.Labels.TemplateHash, old.AnonymousPaths = "old", []string{"/data"}
		}, []string{"stop web.0@2: must stop before its replacement starts [c2] (grace 4s)"}},
		{"the job is stopped", func(w *localWorld) { failed("other", mine)(w); w.job.Stopped = true }, nil},
		{"the node drains, and its deadline has passed", func(w *localWorld) {
			with(runtime.Running, failed("other", mine))(w)
			w.DrainExpired = true
		}, []string{"nothing serves web.0@3", "stop web.0@2: the drain timed out before another node accepted the task [c2] (grace 4s)"}},
		{"the copy was stopped at the deadline", func(w *localWorld) {
			with(runtime.Exited, failed("other", known(w, false, 0)))(w)
			w.Now, w.DrainExpired = w.Now.Add(time.Minute), true
		}, []string{"nothing serves web.0@3"}},
	})
}
