package reconcile_test

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// listening adds a container of slot 0 that others connect to.
func (w *localWorld) listening(id string, epoch uint64) *action.Container {
	h := w.held(id, epoch, runtime.Running)
	w.StopDelay = time.Second
	h.Address, h.Listens = netip.MustParseAddr("10.0.0.2"), []uint16{80}
	return h
}

// Other nodes hear that a task gets no more connections before it is asked to end.
func TestNodesHearOfAnEndBeforeIt(t *testing.T) {
	replaced := func(ago time.Duration, change func(*localWorld, *action.Container)) func(*localWorld) {
		return func(w *localWorld) {
			w.record(3, "other", api.Running)
			h := w.listening("c2", 2)
			w.changed[w.job.Slot(0)] = w.Now.Add(-ago)
			if change != nil {
				change(w, h)
			}
		}
	}
	leaves := func(ago time.Duration, replicas int) func(*localWorld) {
		return func(w *localWorld) {
			w.job.Spec.Replicas = replicas
			a := w.running(2, "c2")
			a.State, a.OpenPorts = api.Stopping, "80"
			w.listening("c2", 2)
			w.changed[a.Key] = w.Now.Add(-ago)
		}
	}
	const stop, end = "stop web.0@2: its replacement is running [c2] (grace 4s)", "stop web.0@2:  [c2] (grace 4s)"
	runLocal(t, []localTest{
		{"the next copy is good since now", replaced(0, nil), nil},
		{"it is good for a second", replaced(time.Second, nil), []string{stop}},
		{"the clock was set back", replaced(-time.Hour, nil), []string{stop}},
		{"nobody connects to it", replaced(0, func(_ *localWorld, h *action.Container) { h.Listens = []uint16{} }), []string{stop}},
		{"it gets datagrams", replaced(0, func(w *localWorld, h *action.Container) {
			h.Listens, w.job.Spec.Ports = []uint16{}, []api.Port{{Published: 514, Target: 514, Protocol: "udp"}}
		}), nil},
		{"it is not healthy yet", replaced(0, func(_ *localWorld, h *action.Container) { h.Health = runtime.HealthStarting }), nil},
		{"it is ill", replaced(0, func(_ *localWorld, h *action.Container) { h.Health = runtime.Unhealthy }), []string{stop}},
		{"a short grace", replaced(300*time.Millisecond, func(_ *localWorld, h *action.Container) {
			h.Labels.StopTimeout = api.Duration(200 * time.Millisecond)
		}),
			[]string{"stop web.0@2: its replacement is running [c2] (grace 200ms)"}},
		{"the job is stopped", replaced(0, func(w *localWorld, _ *action.Container) { w.job.Stopped = true }),
			[]string{"stop web.0@2: no longer needed [c2] (grace 4s)"}},
		{"it leaves, and others serve", leaves(0, 2), nil},
		{"it left a second ago", leaves(time.Second, 2), []string{end}},
		{"it leaves, and nobody else serves", leaves(0, 1), []string{end}},
		{"a drain has expired", func(w *localWorld) {
			w.running(2, "c2").OpenPorts = "80"
			w.listening("c2", 2)
			w.DrainExpired = true
		}, []string{"report web.0@2 stopping: the drain timed out before another node accepted the task"}},
	})
}

// An earlier copy goes on until the next one listens on the same ports, or has had time to.
func TestEarlierCopyGoesOnUntilTheNextListens(t *testing.T) {
	next := func(listens, hash string) func(*localWorld) {
		return func(w *localWorld) {
			a := w.record(3, "other", api.Running)
			a.Hash, a.OpenPorts, a.OldInstance = hash, listens, &record.OldInstance{Epoch: 2, Node: me, ContainerID: "c2", Hash: "x", OpenPorts: "80"}
			w.listening("c2", 2)
			w.changed[a.Key] = w.Now.Add(-time.Minute)
		}
	}
	runLocal(t, []localTest{
		{"the next copy listens nowhere", next("", "x"), nil},
		{"it listens elsewhere", next("443", "x"), nil},
		{"it listens there too", next("80 443", "x"), []string{"stop web.0@2: its replacement is running [c2] (grace 4s)"}},
		{"a new form listens nowhere", next("", "y"), nil},
		{"a new form listens elsewhere", next("443", "y"), []string{"stop web.0@2: its replacement is running [c2] (grace 4s)"}},
	})
	for _, tt := range []struct {
		listens string
		ran     time.Duration
		want    bool // the node says that the task is good
	}{{"", 299 * time.Second, false}, {"", 300 * time.Second, true},
		{"443", 29 * time.Second, false}, {"443", 30 * time.Second, true}, {"80", time.Hour, false}} {
		w := newLocalWorld()
		a := w.running(3, "c3")
		a.OpenPorts, a.OldInstance = tt.listens, &record.OldInstance{Epoch: 2, Node: "other", ContainerID: "c2", Hash: a.Hash, OpenPorts: "80"}
		h := w.held("c3", 3, runtime.Running)
		h.StartedAt, h.Address = w.Now.Add(-tt.ran), netip.MustParseAddr("10.0.0.2") // the driver has not looked yet
		got := slices.ContainsFunc(reconcile.Reconcile(&w.State), func(a action.Action) bool {
			r, ok := a.(action.Report)
			return ok && r.Proven
		})
		if got != tt.want {
			t.Errorf("after %s, with the ports %q: the node says that the task is good: %v, want %v", tt.ran, tt.listens, got, tt.want)
		}
	}
}
