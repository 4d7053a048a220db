package reconcile_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// TestReconcileGuest has web.0 use the network of vpn.0.
func TestReconcileGuest(t *testing.T) {
	vpn := nodetest.Job("vpn", 1)
	owner := func(w *localWorld, id string, state runtime.State, network string) {
		h := action.Container{Driver: "process", ID: id, State: state, PID: 7, StartedAt: w.Now,
			Network: network, Labels: runtime.Labels{Job: "vpn", Incarnation: 7, Epoch: 1, TemplateHash: vpn.Hash}}
		w.Containers = append(w.Containers, h)
		w.Slots[vpn.Slot(0)] = &record.Assignment{State: api.Running, Hash: vpn.Hash, ContainerID: id, PID: 7,
			StartedAt: w.Now, Key: vpn.Slot(0), Stamp: gossip.Stamp{Major: 1, Mid: string(me), Minor: 1}}
		w.Busy[vpn.Slot(0)] = true // it is not what this test is about
	}
	sidecar := func(then func(*localWorld)) func(*localWorld) {
		return func(w *localWorld) {
			w.Jobs.Set("vpn", vpn)
			w.job.Spec.NetworkMode = "job:vpn"
			then(w)
		}
	}
	runs := func(w *localWorld, network string) *action.Container {
		w.running(2, "c2")
		h := w.held("c2", 2, runtime.Running)
		h.Network = network
		return h
	}
	again := "stop web.0@2: vpn.0, whose network this task shares, has restarted [c2] (grace 4s)"
	runLocal(t, []localTest{
		{"the other task runs", sidecar(func(w *localWorld) {
			w.record(2, me, api.Accepted)
			owner(w, "v1", runtime.Running, "n1")
		}), []string{"start web.0@2 (restarts 0)"}},
		{"the other task is starting", sidecar(func(w *localWorld) { w.record(2, me, api.Accepted); owner(w, "v1", runtime.Created, "") }),
			[]string{"report web.0@2 accepted: waiting for the network of vpn.0"}},
		{"it has waited for long", sidecar(func(w *localWorld) {
			w.record(2, me, api.Accepted).SetReason(reason.New(reason.AwaitsNetworkOwner, "vpn.0"))
			w.changed[w.job.Slot(0)] = w.Now.Add(-time.Hour)
			owner(w, "v1", runtime.Exited, "")
		}), nil},
		{"the other task runs elsewhere", sidecar(func(w *localWorld) { w.record(2, me, api.Accepted) }),
			[]string{"report web.0@2 stopped: vpn.0, whose network this task shares, no longer runs on this node"}},
		{"both share a network", sidecar(func(w *localWorld) { runs(w, "n1"); owner(w, "v1", runtime.Running, "n1") }), nil},
		{"the other task has ended", sidecar(func(w *localWorld) { runs(w, "n1"); owner(w, "v1", runtime.Exited, "") }), nil},
		{"the other task has started again",
			sidecar(func(w *localWorld) { runs(w, "n1"); owner(w, "v1", runtime.Running, "n2") }), []string{again}},
		{"so it seems, since it is younger",
			sidecar(func(w *localWorld) { runs(w, ""); owner(w, "v1", runtime.Running, "n2") }), []string{again}},
		{"an engine that is busy does not say", sidecar(func(w *localWorld) {
			runs(w, "").PID = 0
			w.Slots[w.job.Slot(0)].PID = 0
			owner(w, "v1", runtime.Running, "n2")
		}), nil},
		{"it was stopped for that", sidecar(func(w *localWorld) {
			w.running(2, "c2")
			h := w.held("c2", 2, runtime.Exited)
			h.FinishedAt, w.StopRequested = w.Now, map[string]time.Time{"c2": w.Now.Add(-time.Second)}
			owner(w, "v1", runtime.Running, "n2")
		}), []string{"start web.0@2 (restarts 1)"}},
	})
}
