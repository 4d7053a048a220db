package reconcile_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

const me = api.NodeID("me")

// localWorld is what the node "me" knows about its own tasks. Its job is web of life 7, with two
// replicas. There are two other nodes: if two records have the same epoch, that of "other" wins
// over that of "me", and that of "aaa" loses.
type localWorld struct {
	reconcile.State
	job     *record.Job
	changed map[record.SlotKey]time.Time
	alive   map[api.NodeID]bool
}

func newLocalWorld() *localWorld {
	w := &localWorld{job: nodetest.Job("web", 2), changed: map[record.SlotKey]time.Time{},
		alive: map[api.NodeID]bool{me: true, "other": true, "aaa": true}}
	w.State = reconcile.State{
		Self: me, Boot: "boot", Now: nodetest.Now, Jobs: index.MapOf(map[string]*record.Job{"web": w.job}),
		Slots: map[record.SlotKey]*record.Assignment{},
		Busy:  map[record.SlotKey]bool{}, OldInstanceRestarts: map[record.SlotKey]reconcile.Restarts{}, AllJobsKnown: true,
		Trusted: func(id api.NodeID) bool { return w.alive[id] },
		Changed: func(k record.SlotKey) time.Time { return w.changed[k] },
	}
	return w
}

// record writes the record of slot 0, and notes that it has changed just now.
func (w *localWorld) record(epoch uint64, owner api.NodeID, state api.TaskState) *record.Assignment {
	k := w.job.Slot(0)
	a := &record.Assignment{State: state, Hash: w.job.Hash, Key: k,
		Stamp: gossip.Stamp{Major: epoch, Mid: string(owner), Minor: 3, Writer: string(owner) + ".boot"}}
	w.Slots[k], w.changed[k] = a, w.Now
	return a
}

// running writes the record of slot 0 as this node does when the task runs in container id.
func (w *localWorld) running(epoch uint64, id string) *record.Assignment {
	a := w.record(epoch, me, api.Running)
	a.ContainerID, a.PID, a.StartedAt = id, 5, w.Now.Add(-time.Minute)
	return a
}

// exitsWhileLetGo has a batch task exit with code 0 after its node was asked to let it go. Boot is
// the run of the agent that started the task.
func (w *localWorld) exitsWhileLetGo(boot string) {
	w.job.Spec.Type = api.BatchJob
	a := w.running(2, "c2")
	a.State, a.Reason = api.Stopping, "let go"
	h := w.held("c2", 2, runtime.Exited)
	h.Labels.Boot, h.ExitCode = boot, 0
}

// waits changes the record of slot 0: the task has exited, and waits for its restart.
func (w *localWorld) waits(reason string) *record.Assignment {
	a := w.Slots[w.job.Slot(0)]
	a.State, a.Reason, a.FinishedAt = api.Starting, reason, w.Now
	for _, h := range w.Containers {
		a.FinishedAt = h.FinishedAt
	}
	return a
}

// unlisted makes the engine fail to list its containers.
func (w *localWorld) unlisted() { w.UnresponsiveDrivers = map[string]bool{w.job.Spec.Driver: true} }

// change changes the command of the job, so that its tasks have to be replaced.
func (w *localWorld) change() {
	was := w.job.Spec
	w.job.Previous = &was
	w.job.Spec.Command = append([]string{"nice"}, was.Command...)
	w.job.Hash = w.job.Spec.TemplateHash(0)
}

// held adds a container of slot 0, made from the current specification.
func (w *localWorld) held(id string, epoch uint64, state runtime.State) *action.Container {
	h := action.Container{Driver: "fake",
		ID: id, State: state, PID: 5, StartedAt: w.Now.Add(-time.Minute),
		Labels: runtime.Labels{Job: "web", Incarnation: 7, Epoch: epoch, Node: me,
			Boot: "old", TemplateHash: w.job.Hash, StopTimeout: api.Duration(4 * time.Second)}}
	if state == runtime.Exited {
		h.PID, h.FinishedAt, h.ExitCode = 0, w.Now.Add(-time.Minute), 1
	}
	w.Containers = append(w.Containers, h)
	return &w.Containers[len(w.Containers)-1]
}

// say returns the String of an action, and what that leaves out.
func say(a action.Action) string {
	switch a := a.(type) {
	case action.Start:
		return fmt.Sprintf("%s (restarts %d)", a, a.Restarts)
	case action.Report:
		s := a.String()
		if a.Container != nil {
			s += " [" + a.Container.ID + "]"
		}
		if a.Failed {
			s += " (failed)"
		}
		if a.Over {
			s += " (over)"
		}
		return s
	case action.Stop:
		return fmt.Sprintf("%s [%s] (grace %s)", a, a.Container.ID, a.Grace)
	case action.Remove:
		return fmt.Sprintf("%s [%s]", a, a.Container.ID)
	case action.Adopt:
		return fmt.Sprintf("%s [%s]", a, a.Container.ID)
	}
	return a.String()
}

type localTest struct {
	name   string
	change func(*localWorld)
	want   []string
}

func runLocal(t *testing.T, tests []localTest) {
	t.Helper()
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			w := newLocalWorld()
			test.change(w)
			var got []string
			for _, a := range reconcile.Reconcile(&w.State) {
				got = append(got, say(a))
				if r, ok := a.(action.Report); ok {
					wantKind(t, r)
				}
			}
			if !slices.Equal(got, test.want) {
				t.Errorf("\n got %q\nwant %q", got, test.want)
			}
		})
	}
}

// TestReconcileOwn tests what a node does about the slots that it has.
func TestReconcileOwn(t *testing.T) {
	exited := func(code int, ago time.Duration) func(*localWorld) {
		return func(w *localWorld) {
			w.running(2, "c2")
			h := w.held("c2", 2, runtime.Exited)
			h.ExitCode, h.FinishedAt = code, w.Now.Add(-ago)
		}
	}
	batch := func(then func(*localWorld)) func(*localWorld) {
		return func(w *localWorld) { w.job.Spec.Type = api.BatchJob; then(w) }
	}
	runLocal(t, []localTest{
		{"nothing", func(*localWorld) {}, nil},
		{"accepted by this node", func(w *localWorld) { w.record(2, me, api.Accepted) }, []string{"start web.0@2 (restarts 0)"}},
		{"an earlier run of the agent began to start it", func(w *localWorld) {
			w.record(2, me, api.Starting).Restarts = 2
		}, []string{"start web.0@2 (restarts 2)"}},
		{"accepted by another node", func(w *localWorld) { w.record(2, "other", api.Accepted) }, nil},
		{"its container runs", func(w *localWorld) { w.record(2, me, api.Starting); w.held("c2", 2, runtime.Running) },
			[]string{"report web.0@2 running [c2]"}},
		{"its container runs, as the record says", func(w *localWorld) { w.running(2, "c2"); w.held("c2", 2, runtime.Running) }, nil},
		{"it runs in another container than the record says", func(w *localWorld) {
			w.running(2, "c1")
			w.held("c2", 2, runtime.Running)
		}, []string{"report web.0@2 running [c2]"}},
		{"it runs as another process than the record says", func(w *localWorld) {
			w.running(2, "c2").PID = 6
			w.held("c2", 2, runtime.Running)
		},
			[]string{"report web.0@2 running [c2]"}},
		{"paused", func(w *localWorld) { w.running(2, "c2"); w.held("c2", 2, runtime.Running).Reason = runtime.Paused },
			[]string{"report web.0@2 running: paused [c2]"}},
		{"paused, as the record says", func(w *localWorld) {
			w.running(2, "c2").SetReason(reason.New(reason.Paused))
			w.held("c2", 2, runtime.Running).Reason = runtime.Paused
		}, nil},
		{"not paused any more", func(w *localWorld) {
			w.running(2, "c2").SetReason(reason.New(reason.Paused))
			w.held("c2", 2, runtime.Running)
		},
			[]string{"report web.0@2 running [c2]"}},
		{"its container was created but never started", func(w *localWorld) {
			w.record(2, me, api.Starting)
			w.held("c2", 2, runtime.Created)
		},
			[]string{"stop web.0@2: its start was interrupted [c2] (grace 0s)"}},
		{"it ran, and its engine does not answer", func(w *localWorld) { w.running(2, "c2"); w.unlisted() }, nil},
		{"its container was being created, and its engine does not answer", func(w *localWorld) {
			w.running(2, "c2")
			w.held("c2", 2, runtime.Created)
			w.unlisted()
		}, nil},
		{"it waits for its restart, and its engine does not answer", func(w *localWorld) {
			w.running(2, "c2")
			w.waits("exited with code 1, restarting in 1s (1 of 3)").FinishedAt = w.Now.Add(-time.Minute)
			w.unlisted()
		}, nil},
		{"accepted before its job changed", func(w *localWorld) {
			w.record(2, me, api.Accepted)
			w.change()
		}, []string{"start web.0@2 (restarts 0)"}},
		{"accepted before its job changed twice", func(w *localWorld) { w.record(2, me, api.Accepted); w.change(); w.change() },
			[]string{"report web.0@2 stopped: the job has changed, and this node no longer has the task's original specification"}},
		{"something is being done to its containers", func(w *localWorld) {
			w.record(2, me, api.Accepted)
			w.held("c1", 1, runtime.Exited)
			w.held("c3", 3, runtime.Running)
			w.Busy[w.job.Slot(0)] = true
		}, nil},

		{"not running after its start timeout", func(w *localWorld) {
			w.record(2, me, api.Pulling)
			w.changed[w.job.Slot(0)] = w.Now.Add(-time.Duration(w.job.Spec.StartTimeout) - 1)
		}, []string{"report web.0@2 failed: not running within its start timeout (failed)"}},
		{"not running at the end of its start timeout", func(w *localWorld) {
			w.record(2, me, api.Pulling)
			w.changed[w.job.Slot(0)] = w.Now.Add(-time.Duration(w.job.Spec.StartTimeout))
		}, []string{"start web.0@2 (restarts 0)"}},

		{"exited: the restart comes after a second", exited(1, time.Second-1),
			[]string{"report web.0@2 starting: exited with code 1, restarting in 1s (1 of 3) [c2]"}},
		{"exited: the record says so already", func(w *localWorld) {
			exited(1, time.Second-1)(w)
			w.waits("exited with code 1, restarting in 1s (1 of 3)")
		}, nil},
		{"exited: the record says something else", func(w *localWorld) { exited(1, time.Second-1)(w); w.waits("progress") },
			[]string{"report web.0@2 starting: exited with code 1, restarting in 1s (1 of 3) [c2]"}},
		{"exited: the restart is due, as the record says", func(w *localWorld) {
			exited(1, time.Second)(w)
			w.waits("exited with code 1, restarting in 1s (1 of 3)")
		}, []string{"start web.0@2 (restarts 1)"}},
		{"exited: the engine's clock is a second ahead", exited(1, -time.Second),
			[]string{"report web.0@2 starting: exited with code 1, restarting in 1s (1 of 3) [c2]"}},
		{"exited: the clock was set back an hour since", exited(1, -time.Hour), []string{"start web.0@2 (restarts 1)"}},
		{"exited: the restart is due", exited(1, time.Second), []string{"start web.0@2 (restarts 1)"}},
		{"exited with code 0: a service is restarted too", exited(0, time.Second), []string{"start web.0@2 (restarts 1)"}},
		{"exited the third time: the restart comes after four seconds", func(w *localWorld) {
			exited(1, 4*time.Second-1)(w)
			w.Slots[w.job.Slot(0)].Restarts = 2
		}, []string{"report web.0@2 starting: exited with code 1, restarting in 4s (3 of 3) [c2]"}},
		{"exited the third time: the restart is due", func(w *localWorld) {
			exited(1, 4*time.Second)(w)
			w.Slots[w.job.Slot(0)].Restarts = 2
		},
			[]string{"start web.0@2 (restarts 3)"}},
		{"exited, and no restarts are left", func(w *localWorld) { exited(7, 0)(w); w.Slots[w.job.Slot(0)].Restarts = 3 },
			[]string{"report web.0@2 failed: exited with code 7 [c2] (failed)"}},
		{"killed by a signal", func(w *localWorld) {
			exited(-1, 0)(w)
			w.Slots[w.job.Slot(0)].Restarts = 3
			w.Containers[0].Reason = "killed by signal 9"
		}, []string{"report web.0@2 failed: killed by signal 9 [c2] (failed)"}},
		{"killed because it ran out of memory", func(w *localWorld) {
			exited(137, 0)(w)
			w.Slots[w.job.Slot(0)].Restarts = 3
			w.Containers[0].OOM = true
		}, []string{"report web.0@2 failed: out of memory (exited with code 137) [c2] (failed)"}},
		{"exited by itself after a child process ran out of memory", func(w *localWorld) {
			exited(3, 0)(w)
			w.Slots[w.job.Slot(0)].Restarts = 3
			w.Containers[0].OOM = true
		}, []string{"report web.0@2 failed: exited with code 3 [c2] (failed)"}},
		{"exited after ten minutes: earlier restarts do not count", func(w *localWorld) {
			exited(1, time.Second)(w)
			a := w.Slots[w.job.Slot(0)]
			a.Restarts, a.StartedAt = 3, w.Containers[0].FinishedAt.Add(-record.SteadyAfter)
		}, []string{"start web.0@2 (restarts 1)"}},
		{"exited after a little less than ten minutes", func(w *localWorld) {
			exited(1, time.Second)(w)
			a := w.Slots[w.job.Slot(0)]
			a.Restarts, a.StartedAt = 3, w.Containers[0].FinishedAt.Add(1-record.SteadyAfter)
		}, []string{"report web.0@2 failed: exited with code 1 [c2] (failed)"}},
		{"exited, and the policy is never to restart", func(w *localWorld) { exited(1, 0)(w); w.job.Spec.Restart.Policy = "no" },
			[]string{"report web.0@2 failed: exited with code 1 [c2] (failed) (over)"}},
		{"batch: exited with code 0", batch(exited(0, 0)), []string{"report web.0@2 complete: exited with code 0 [c2]"}},
		{"batch: exited with code 1", batch(exited(1, time.Second)), []string{"report web.0@2 failed: exited with code 1 [c2] (failed)"}},
		{"batch: interrupted by a shutdown, and exited with code 0",
			batch(func(w *localWorld) { exited(0, 0)(w); w.Containers[0].Interrupted = true }),
			[]string{"report web.0@2 stopped: interrupted by a restart of the host or Docker [c2]"}},
		{"batch: interrupted by a shutdown, and no restarts are left", batch(func(w *localWorld) {
			exited(143, 0)(w)
			w.Slots[w.job.Slot(0)].Restarts, w.Containers[0].Interrupted = 3, true
		}), []string{"report web.0@2 stopped: interrupted by a restart of the host or Docker [c2]"}},
		{"batch: interrupted by a shutdown, and the policy is never to restart", batch(func(w *localWorld) {
			exited(0, 0)(w)
			w.job.Spec.Restart.Policy, w.Containers[0].Interrupted = "no", true
		}), []string{"report web.0@2 failed: interrupted by a restart of the host or Docker; the task may not have finished [c2]"}},
		{"interrupted by a shutdown: a service is restarted as after any exit", func(w *localWorld) {
			exited(0, time.Second-1)(w)
			w.Containers[0].Interrupted = true
		}, []string{
			"report web.0@2 starting: interrupted by a restart of the host or Docker (exited with code 0), restarting in 1s (1 of 3) [c2]",
		}},
		{"batch: exited before the node saw it run", batch(func(w *localWorld) {
			w.record(2, me, api.Starting)
			w.held("c2", 2, runtime.Exited).ExitCode = 0
		}), []string{"report web.0@2 complete: exited with code 0 [c2]"}},
		{"its container is gone", func(w *localWorld) { w.running(2, "c2"); w.changed[w.job.Slot(0)] = w.Now.Add(-time.Hour) },
			[]string{"report web.0@2 starting: its container is gone, restarting in 1s (1 of 3)"}},
		{"its container is gone: the record says so already", func(w *localWorld) {
			w.running(2, "")
			w.waits("its container is gone, restarting in 1s (1 of 3)").FinishedAt = w.Now.Add(1 - time.Second)
		}, nil},
		{"its container is gone: the restart is due", func(w *localWorld) {
			w.running(2, "")
			w.waits("its container is gone, restarting in 1s (1 of 3)").FinishedAt = w.Now.Add(-time.Second)
		}, []string{"start web.0@2 (restarts 1)"}},
		{"its container is gone after ten minutes: earlier restarts do not count", func(w *localWorld) {
			a := w.running(2, "c2")
			a.Restarts, a.StartedAt = 3, w.Now.Add(-record.SteadyAfter)
		}, []string{"report web.0@2 starting: its container is gone, restarting in 1s (1 of 3)"}},
		{"its container is gone after ten minutes: the restart is due", func(w *localWorld) {
			a := w.running(2, "")
			a.Restarts, a.StartedAt = 3, w.Now.Add(-record.SteadyAfter-time.Second)
			w.waits("its container is gone, restarting in 1s (1 of 3)").FinishedAt = w.Now.Add(-time.Second)
		}, []string{"start web.0@2 (restarts 1)"}},
		{"its container is gone after a little less than ten minutes", func(w *localWorld) {
			a := w.running(2, "c2")
			a.Restarts, a.StartedAt = 3, w.Now.Add(1-record.SteadyAfter)
		}, []string{"report web.0@2 failed: its container is gone (failed)"}},
		{"the pause before a restart is longer than the start timeout", func(w *localWorld) {
			w.job.Spec.StartTimeout, w.changed[w.job.Slot(0)] = api.Duration(time.Second), w.Now.Add(-3*time.Second)
			w.running(2, "").Restarts = 2
			w.waits("its container is gone, restarting in 4s (3 of 3)").FinishedAt = w.Now.Add(-3 * time.Second)
		}, nil},
		{"its container is gone, and no restarts are left", func(w *localWorld) { w.running(2, "c2").Restarts = 3 },
			[]string{"report web.0@2 failed: its container is gone (failed)"}},

		{"not wanted", func(w *localWorld) { w.running(2, "c2"); w.held("c2", 2, runtime.Running); w.job.Spec.Replicas = 0 },
			[]string{"report web.0@2 stopping: no longer needed", "stop web.0@2: no longer needed [c2] (grace 4s)"}},
		{"the job is stopped", func(w *localWorld) { w.running(2, "c2"); w.held("c2", 2, runtime.Running); w.job.Stopped = true },
			[]string{"report web.0@2 stopping: no longer needed", "stop web.0@2: no longer needed [c2] (grace 4s)"}},
		{"not wanted, and still stopping", func(w *localWorld) {
			w.running(2, "c2").State = api.Stopping
			w.held("c2", 2, runtime.Running)
			w.job.Stopped = true
		}, []string{"stop web.0@2: no longer needed [c2] (grace 4s)"}},
		{"not wanted, and an earlier copy still runs", func(w *localWorld) {
			w.running(2, "c2").State = api.Stopping
			w.held("c1", 1, runtime.Running)
			w.held("c2", 2, runtime.Exited)
			w.job.Stopped = true
		}, []string{"stop web.0@1: no longer needed [c1] (grace 4s)"}},
		{"not wanted, and all its containers have exited", func(w *localWorld) {
			w.running(2, "c2").State = api.Stopping
			w.held("c2", 2, runtime.Exited)
			w.job.Stopped = true
		}, []string{"report web.0@2 stopped: no longer needed"}},
		{"not wanted any more before it was started", func(w *localWorld) { w.record(2, me, api.Accepted); w.job.Stopped = true },
			[]string{"report web.0@2 stopped: no longer needed"}},
		{"stopping, and wanted again: this attempt ends all the same", func(w *localWorld) {
			w.running(2, "c2").State = api.Stopping
			w.held("c2", 2, runtime.Exited)
		}, []string{"report web.0@2 stopped"}},
		{"let go, and still running", func(w *localWorld) {
			w.job.Spec.Type = api.BatchJob
			a := w.running(2, "c2")
			a.State, a.Reason = api.Stopping, "let go"
			w.held("c1", 1, runtime.Running)
			w.held("c2", 2, runtime.Running)
		}, []string{"stop web.0@1: let go [c1] (grace 4s)", "stop web.0@2: let go [c2] (grace 4s)"}},
		{"let go, but it completed by itself", func(w *localWorld) { w.exitsWhileLetGo("boot") },
			[]string{"report web.0@2 complete: exited with code 0 [c2]"}},
		{"let go, told to stop, and exited with code 0", func(w *localWorld) {
			w.exitsWhileLetGo("boot")
			w.StopRequested = map[string]time.Time{"c2": w.Now.Add(-2 * time.Minute)}
		},
			[]string{"report web.0@2 stopped: let go"}},
		{"let go, and interrupted by a shutdown", func(w *localWorld) {
			w.exitsWhileLetGo("boot")
			w.Containers[0].Interrupted = true
		}, []string{"report web.0@2 stopped: let go"}},
		{"let go, but it completed before it was told to stop", func(w *localWorld) {
			w.exitsWhileLetGo("boot")
			w.StopRequested = map[string]time.Time{"c2": w.Now}
		},
			[]string{"report web.0@2 complete: exited with code 0 [c2]"}},
		{"let go, and maybe told to stop by an earlier run of the agent",
			func(w *localWorld) { w.exitsWhileLetGo("old") }, []string{"report web.0@2 stopped: let go"}},
		{"let go, and its container is gone", func(w *localWorld) {
			a := w.running(2, "c2")
			a.State, a.Reason = api.Stopping, "let go"
		}, []string{"report web.0@2 stopped: let go"}},
		{"let go, and its engine does not answer", func(w *localWorld) {
			a := w.running(2, "c2")
			a.State, a.Reason = api.Stopping, "let go"
			w.UnresponsiveDrivers = map[string]bool{w.job.Spec.Driver: true}
		}, nil},

		{"the job is removed", func(w *localWorld) { w.running(2, "c2"); w.held("c2", 2, runtime.Running); w.job.Removed = true },
			[]string{"report web.0@2 stopping: no longer needed", "stop web.0@2: no longer needed [c2] (grace 4s)"}},
		{"the job is removed, and the task has stopped", func(w *localWorld) {
			w.running(2, "c2").State = api.Stopped
			w.held("c2", 2, runtime.Exited)
			w.job.Removed = true
		}, []string{"remove web.0@2 [c2]"}},
		{"stopped: its logs are kept", func(w *localWorld) {
			w.running(2, "c2").State = api.Stopped
			w.held("c2", 2, runtime.Exited).FinishedAt = w.Now.Add(-record.LogRetention)
		}, nil},
		{"stopped more than a day ago: its logs are not kept", func(w *localWorld) {
			w.running(2, "c2").State = api.Stopped
			w.held("c2", 2, runtime.Exited).FinishedAt = w.Now.Add(-record.LogRetention - 1)
		}, []string{"remove web.0@2 [c2]"}},
		{"failed, without a container", func(w *localWorld) { w.record(2, me, api.Failed) }, nil},
		{"failed, but its container runs", func(w *localWorld) { w.record(2, me, api.Failed); w.held("c2", 2, runtime.Running) },
			[]string{"stop web.0@2: the task is no longer active (failed) [c2] (grace 4s)"}},
		{"complete, but its container runs", batch(func(w *localWorld) {
			a := w.record(2, me, api.Complete)
			a.RanEpoch, a.Stamp.Major = 2, bidding.MaxEpoch
			w.held("c2", 2, runtime.Running)
		}), []string{"stop web.0@2: the task is no longer active (complete) [c2] (grace 4s)"}},
		{"complete", batch(func(w *localWorld) {
			a := w.record(2, me, api.Complete)
			a.RanEpoch, a.Stamp.Major = 2, bidding.MaxEpoch
			w.held("c2", 2, runtime.Exited)
		}), nil},
	})
}

// TestReconcileSuperseded tests what a node does about a container when the slot has had a later
// award, to this node or another one.
func TestReconcileSuperseded(t *testing.T) {
	batch := func(w *localWorld) { w.job.Spec.Type = api.BatchJob }
	old := func(w *localWorld) { w.held("c1", 1, runtime.Running).Labels.TemplateHash = "old" }
	runLocal(t, []localTest{
		{"the new copy is starting: the old one stays", func(w *localWorld) {
			w.held("c1", 1, runtime.Running)
			w.record(2, "other", api.Starting)
		}, nil},
		{"the new copy runs", func(w *localWorld) { w.held("c1", 1, runtime.Running); w.record(2, "other", api.Running) },
			[]string{"stop web.0@1: its replacement is running [c1] (grace 4s)"}},
		{"the new copy ran on a node that is dead", func(w *localWorld) {
			w.held("c1", 1, runtime.Running)
			w.record(2, "other", api.Running)
			w.alive["other"] = false
		}, nil},
		{"on_partition freeze: the new copy ran on a node that is out of reach", func(w *localWorld) {
			w.job.Spec.OnPartition = "freeze"
			w.held("c1", 1, runtime.Running)
			w.record(2, "other", api.Running)
			w.alive["other"] = false
		}, []string{"stop web.0@1: its replacement is running [c1] (grace 4s)"}},
		{"the new copy failed", func(w *localWorld) { w.held("c1", 1, runtime.Running); w.record(2, "other", api.Failed) },
			[]string{"serve web.0@2 by web.0@1"}},
		{"exited, while the new copy starts", func(w *localWorld) {
			w.held("c1", 1, runtime.Exited)
			w.record(2, "other", api.Starting)
		}, nil},
		{"more exited containers than are kept", func(w *localWorld) {
			for epoch := range uint64(record.MaxExitedContainers + 2) {
				w.held(fmt.Sprintf("c%d", epoch+1), epoch+1, runtime.Exited)
			}
			w.record(record.MaxExitedContainers+3, "other", api.Running)
		}, []string{"remove web.0@1 [c1]", "remove web.0@2 [c2]"}},
		{"more exited containers than are kept, and one that runs", func(w *localWorld) {
			for epoch := range uint64(record.MaxExitedContainers + 1) {
				w.held(fmt.Sprintf("c%d", epoch+1), epoch+1, runtime.Exited)
			}
			w.running(record.MaxExitedContainers+2, "c9")
			w.held("c9", record.MaxExitedContainers+2, runtime.Running)
		}, []string{"remove web.0@1 [c1]"}},
		{"more exited containers than are kept, and a restart is due", func(w *localWorld) {
			for epoch := range uint64(record.MaxExitedContainers + 1) {
				w.held(fmt.Sprintf("c%d", epoch+1), epoch+1, runtime.Exited)
			}
			w.running(record.MaxExitedContainers+1, fmt.Sprintf("c%d", record.MaxExitedContainers+1))
		}, []string{"remove web.0@1 [c1]", fmt.Sprintf("start web.0@%d (restarts 1)", record.MaxExitedContainers+1)}},
		{"exited more than a day ago", func(w *localWorld) {
			w.held("c1", 1, runtime.Exited).FinishedAt = w.Now.Add(-record.LogRetention - 1)
			w.record(2, "other", api.Running)
		}, []string{"remove web.0@1 [c1]"}},
		{"not wanted, and another node has the slot", func(w *localWorld) {
			w.held("c1", 1, runtime.Running)
			w.record(2, "other", api.Starting)
			w.job.Spec.Replicas = 0
		}, []string{"stop web.0@1: no longer needed [c1] (grace 4s)"}},
		{"batch: the old copy stops at once", func(w *localWorld) {
			batch(w)
			w.held("c1", 1, runtime.Running)
			w.record(2, "other", api.Accepted)
		},
			[]string{"stop web.0@1: superseded [c1] (grace 4s)"}},
		{"batch: the old copy stops even if the new owner is dead", func(w *localWorld) {
			batch(w)
			w.held("c1", 1, runtime.Running)
			w.record(2, "other", api.Accepted)
			w.alive["other"] = false
		}, []string{"stop web.0@1: superseded [c1] (grace 4s)"}},
		{"batch: complete on another node", func(w *localWorld) {
			batch(w)
			w.held("c1", 1, runtime.Running)
			w.record(bidding.MaxEpoch, "other", api.Complete).RanEpoch = 2
		}, []string{"stop web.0@1: the task is complete [c1] (grace 4s)"}},

		{"the new copy starts on this node, beside the old one", func(w *localWorld) { old(w); w.record(2, me, api.Accepted) },
			[]string{"start web.0@2 (restarts 0)"}},
		{"the new copy runs on this node", func(w *localWorld) { old(w); w.running(2, "c2"); w.held("c2", 2, runtime.Running) },
			[]string{"stop web.0@1: its replacement is running [c1] (grace 4s)"}},
		{"the new copy runs on this node, and the record does not say so yet", func(w *localWorld) {
			old(w)
			w.record(2, me, api.Starting)
			w.held("c2", 2, runtime.Running)
		},
			[]string{"report web.0@2 running [c2]"}},
		{"the new copy exited on this node before it was seen to run", func(w *localWorld) {
			old(w)
			w.record(2, me, api.Starting)
			w.held("c2", 2, runtime.Exited).FinishedAt = w.Now
		}, []string{"report web.0@2 starting: exited with code 1, restarting in 1s (1 of 3) [c2]"}},
		{"the new copy failed on this node", func(w *localWorld) { old(w); w.record(2, me, api.Failed); w.held("c2", 2, runtime.Exited) },
			[]string{"serve web.0@2 by web.0@1"}},
		{"no room for both copies: the old one stops first", func(w *localWorld) { old(w); w.record(2, me, api.Accepted).StopFirst = true },
			[]string{"stop web.0@1: must stop before its replacement starts [c1] (grace 4s)"}},
		{"no room for both copies: the old one has exited", func(w *localWorld) {
			w.held("c1", 1, runtime.Exited).Labels.TemplateHash = "old"
			w.record(2, me, api.Accepted).StopFirst = true
		}, []string{"start web.0@2 (restarts 0)"}},
		{"batch: the old copy on this node stops before the new one starts",
			func(w *localWorld) { batch(w); old(w); w.record(2, me, api.Accepted) },
			[]string{"stop web.0@1: superseded [c1] (grace 4s)"}},
		{"stop-first: the old copy on this node stops before the new one is restarted", func(w *localWorld) {
			w.job.Spec.Update.Order = api.StopFirst
			old(w)
			w.running(2, "c2")
			w.held("c2", 2, runtime.Exited)
		}, []string{"stop web.0@1: superseded [c1] (grace 4s)"}},
		{"a container is adopted: nothing is started beside it", func(w *localWorld) {
			w.record(1, me, api.Accepted)
			w.held("c2", 2, runtime.Running)
		},
			[]string{"adopt web.0@2 [c2]"}},
		{"batch: the old copy on this node has exited", func(w *localWorld) {
			batch(w)
			w.held("c1", 1, runtime.Exited).Labels.TemplateHash = "old"
			w.record(2, me, api.Accepted)
		}, []string{"start web.0@2 (restarts 0)"}},

		{"awarded to this node while it runs an up-to-date copy: the copy is kept", func(w *localWorld) {
			w.held("c1", 1, runtime.Running)
			w.record(2, me, api.Accepted)
		},
			[]string{"report web.0@2 running [c1]"}},
		{"a kept copy goes on", func(w *localWorld) { w.held("c1", 1, runtime.Running); w.running(2, "c1") }, nil},
		{"a kept copy of a batch job goes on", func(w *localWorld) { batch(w); w.held("c1", 1, runtime.Running); w.running(2, "c1") }, nil},
		{"a kept copy exited: it is restarted under the new epoch", func(w *localWorld) {
			w.held("c1", 1, runtime.Exited)
			w.running(2, "c1")
		},
			[]string{"start web.0@2 (restarts 1)"}},
		{"a kept copy of a batch job exited with code 0", func(w *localWorld) {
			batch(w)
			w.held("c1", 1, runtime.Exited).ExitCode = 0
			w.running(2, "c1")
		}, []string{"report web.0@2 complete: exited with code 0 [c1]"}},
		{"awarded to this node again after a copy exited: a new one is started", func(w *localWorld) {
			w.held("c1", 1, runtime.Exited)
			w.record(3, me, api.Accepted)
		},
			[]string{"start web.0@3 (restarts 0)"}},
		{"two up-to-date copies: one is kept", func(w *localWorld) {
			w.held("c0", 1, runtime.Running)
			w.held("c1", 2, runtime.Running)
			w.running(3, "c0")
		}, []string{"stop web.0@2: its replacement is running [c1] (grace 4s)"}},
	})
}

// TestReconcileLabels tests what a node does about a container if the table has no record of it, or
// an older one, or does not know its job.
func TestReconcileLabels(t *testing.T) {
	adopt := []string{"adopt web.0@2 [c2]"}
	runLocal(t, []localTest{
		{"no record", func(w *localWorld) { w.held("c2", 2, runtime.Running) }, adopt},
		{"the record has a lower epoch", func(w *localWorld) {
			w.held("c2", 2, runtime.Running)
			w.record(1, "other", api.Running)
		}, adopt},
		{"this node's own record has a lower epoch", func(w *localWorld) {
			w.held("c2", 2, runtime.Running)
			w.record(1, me, api.Failed)
		}, adopt},
		{"the same epoch, and this node's copy wins", func(w *localWorld) {
			w.held("c2", 2, runtime.Running)
			w.record(2, "aaa", api.Running)
		}, adopt},
		{"the same epoch, and another node's copy wins", func(w *localWorld) {
			w.held("c2", 2, runtime.Running)
			w.record(2, "other", api.Running)
		},
			[]string{"stop web.0@2: its replacement is running [c2] (grace 4s)"}},
		{"the same epoch, and another node's copy wins but does not run yet", func(w *localWorld) {
			w.held("c2", 2, runtime.Running)
			w.record(2, "other", api.Accepted)
		}, nil},
		{"exited, and there is no record", func(w *localWorld) { w.held("c2", 2, runtime.Exited) }, adopt},
		{"exited, and the record has a higher epoch", func(w *localWorld) {
			w.held("c2", 2, runtime.Exited)
			w.record(3, "other", api.Running)
		}, nil},
		{"exited, and the slot is not wanted", func(w *localWorld) { w.held("c2", 2, runtime.Exited); w.job.Stopped = true }, nil},
		{"not wanted", func(w *localWorld) { w.held("c2", 2, runtime.Running); w.job.Stopped = true },
			[]string{"stop web.0@2: no longer needed [c2] (grace 4s)"}},
		{"not wanted, and this node's own record has a lower epoch", func(w *localWorld) {
			w.held("c2", 2, runtime.Running)
			w.record(1, me, api.Running)
			w.job.Stopped = true
		}, []string{"report web.0@1 stopping: no longer needed", "stop web.0@2: no longer needed [c2] (grace 4s)"}},

		{"its job is unknown", func(w *localWorld) { w.held("c2", 2, runtime.Running); w.Jobs.Delete("web") },
			[]string{"stop web.0@2: its job is unknown [c2] (grace 4s)"}},
		{"this node does not know its job, but others may", func(w *localWorld) {
			w.held("c2", 2, runtime.Running)
			w.Jobs.Delete("web")
			w.AllJobsKnown = false
		}, nil},
		{"nobody knows its life of the job", func(w *localWorld) { w.held("c2", 2, runtime.Running); w.job.Stamp.Major = 6 },
			[]string{"stop web.0@2: its job is unknown [c2] (grace 4s)"}},
		{"this node does not know its life of the job, but others may", func(w *localWorld) {
			w.held("c2", 2, runtime.Running)
			w.job.Stamp.Major = 6
			w.AllJobsKnown = false
		}, nil},
		{"its job was removed and created again", func(w *localWorld) {
			w.held("c2", 2, runtime.Running)
			w.job.Stamp.Major = 8
			w.AllJobsKnown = false
		},
			[]string{"stop web.0@2: its job was removed [c2] (grace 4s)"}},
		{"its job was removed and created again, and the old record is still here", func(w *localWorld) {
			w.held("c2", 2, runtime.Running)
			w.running(2, "c2")
			w.job.Stamp.Major = 8
		}, []string{"stop web.0@2: its job was removed [c2] (grace 4s)"}},
		{"its job was removed", func(w *localWorld) {
			w.held("c2", 2, runtime.Running)
			w.job.Removed = true
			w.AllJobsKnown = false
		},
			[]string{"stop web.0@2: its job was removed [c2] (grace 4s)"}},
		{"a later life of its job was removed", func(w *localWorld) {
			w.held("c2", 2, runtime.Running)
			w.job.Removed, w.job.Stamp.Major, w.AllJobsKnown = true, 8, false
		}, []string{"stop web.0@2: its job was removed [c2] (grace 4s)"}},
		{"an earlier life of its job was removed", func(w *localWorld) {
			w.held("c2", 2, runtime.Running)
			w.job.Removed, w.job.Stamp.Major, w.AllJobsKnown = true, 6, false
		}, nil},
		{"exited: its job was removed", func(w *localWorld) {
			w.held("c2", 2, runtime.Exited)
			w.job.Removed = true
		}, []string{"remove web.0@2 [c2]"}},
		{"exited: its job is unknown", func(w *localWorld) {
			w.held("c2", 2, runtime.Exited)
			w.Jobs.Delete("web")
		}, []string{"remove web.0@2 [c2]"}},
		{"exited: this node does not know its job, but others may", func(w *localWorld) {
			w.held("c2", 2, runtime.Exited)
			w.Jobs.Delete("web")
			w.AllJobsKnown = false
		}, nil},
	})
}
