package plan_test

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/plan"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// planWorld is what a node knows about the cluster. Tests change it, and look at the plan.
type planWorld struct {
	world.World
	job     *record.Job // the first of Jobs
	slots   map[record.SlotKey]*record.Assignment
	changed map[record.SlotKey]time.Time
	owner   []api.NodeID // of each slot of job
}

// newPlanWorld returns a world of four nodes. Job web has three slots, each running on its own
// node. The fourth node is the coordinator, and the one that plans.
func newPlanWorld() *planWorld {
	w := &planWorld{job: nodetest.Job("web", 3), slots: map[record.SlotKey]*record.Assignment{}, changed: map[record.SlotKey]time.Time{}}
	w.World = world.World{
		Now: nodetest.Now, Jobs: []*record.Job{w.job}, Nodes: map[api.NodeID]*world.Node{},
		AssignmentOf:  func(k record.SlotKey) *record.Assignment { return w.slots[k] },
		SlotChangedAt: func(k record.SlotKey) time.Time { return w.changed[k] },
		Memory:        map[record.SlotKey]*world.SlotMemory{}, AuctionInProgress: map[string]bool{},
	}
	for _, id := range []api.NodeID{"a", "b", "c", "d"} {
		w.Nodes[id] = &world.Node{ID: id, Alive: true, State: world.StateReady, Member: true}
	}
	ranks := world.Ranks("web", api.FormatOne, w.Nodes)
	w.Self, w.owner = ranks[0], ranks[1:]
	for i, id := range w.owner {
		w.put(w.job, i, 1, id, api.Running)
	}
	return w
}

// put writes the record of a slot, as of an hour ago.
func (w *planWorld) put(j *record.Job, slot int, epoch uint64, owner api.NodeID, state api.TaskState) *record.Assignment {
	k := j.Slot(slot)
	a := &record.Assignment{State: state, Hash: j.Hash, Key: k,
		Stamp: gossip.Stamp{Major: epoch, Mid: string(owner), Minor: 1, Writer: string(owner) + ".boot"}}
	w.slots[k], w.changed[k] = a, w.Now.Add(-time.Hour)
	return a
}

// slot returns the record of a slot of the first job.
func (w *planWorld) slot(i int) *record.Assignment { return w.slots[w.job.Slot(i)] }

// node changes what is known about the owner of slot i.
func (w *planWorld) node(i int, change func(*world.Node)) { change(w.Nodes[w.owner[i]]) }

// moveAt notes that no node took the slot when it was last to be moved, and when to try again.
func (w *planWorld) moveAt(k record.SlotKey, at time.Time) {
	if w.Memory[k] == nil {
		w.Memory[k] = &world.SlotMemory{}
	}
	w.Memory[k].MoveRetryAt = at
}

// vacant returns what the node remembers about an unserved slot.
func vacant(v world.Vacancy) *world.SlotMemory { return &world.SlotMemory{Vacancy: &v} }

// vacancies lists the slots that the node remembers as unserved.
func (w *planWorld) vacancies() (out []record.SlotKey) {
	for k, m := range w.Memory {
		if m.Vacancy != nil {
			out = append(out, k)
		}
	}
	return out
}

// renew makes nodes count as new.
func (w *planWorld) renew(ids ...api.NodeID) {
	for _, id := range ids {
		w.Nodes[id].JustStarted = true
	}
}

func (w *planWorld) die(i int) {
	w.node(i, func(n *world.Node) { n.Alive, n.State, n.AbsentSince = false, "", w.Now.Add(-time.Second) })
}

func (w *planWorld) plan() []action.Action {
	nodetest.Observe(&w.World)
	return plan.Plan(&w.World)
}

func TestPlan(t *testing.T) {
	failed := func(w *planWorld, failures int, ago time.Duration) {
		w.put(w.job, 0, 2, w.owner[0], api.Failed)
		w.slot(0).Failures, w.slot(0).Reason = failures, "exited with code 1"
		w.changed[w.job.Slot(0)] = w.Now.Add(-ago)
	}
	batch := func(w *planWorld) { w.job.Spec.Type = api.BatchJob }
	tests := []struct {
		name   string
		change func(*planWorld)
		want   []string // $0 is the owner of slot 0
	}{
		{"all is well", func(*planWorld) {}, nil},
		{"first placement", func(w *planWorld) { clear(w.slots) }, []string{"place web[0 1 2]: first placement"}},
		{"scaled up", func(w *planWorld) { w.job.Spec.Replicas = 5 }, []string{"place web[3 4]: first placement"}},
		{"scaled down", func(w *planWorld) { w.job.Spec.Replicas = 1; w.die(1); w.die(2) }, nil},
		{"no replicas", func(w *planWorld) { w.job.Spec.Replicas = 0; clear(w.slots) }, nil},
		{"the job is stopped", func(w *planWorld) { w.job.Stopped = true; clear(w.slots) }, nil},
		{"an auction of the job is under way", func(w *planWorld) { w.AuctionInProgress["web"] = true; w.die(0) }, nil},
		{"an auction of another job is under way", func(w *planWorld) { w.AuctionInProgress["db"] = true; w.die(0) },
			[]string{"place web[0]: node $0 failed"}},

		{"owner died", func(w *planWorld) { w.die(0) }, []string{"place web[0]: node $0 failed"}},
		{"owner is starting, and only gossip reaches it", func(w *planWorld) {
			w.node(0, func(n *world.Node) { n.State, n.GossipOnly = world.StateStarting, true })
		}, []string{"place web[0]: node $0 failed"}},
		{"two died", func(w *planWorld) { w.die(0); w.die(2) }, []string{"place web[0 2]: node $0 failed; node $2 failed"}},
		{"owner is not known at all", func(w *planWorld) { delete(w.Nodes, w.owner[0]) }, []string{"place web[0]: node $0 failed"}},
		{"owner not seen yet since this node started", func(w *planWorld) {
			delete(w.Nodes, w.owner[0])
			w.UnknownNode = world.Node{AbsentSince: w.Now.Add(-29 * time.Second), UnknownUntil: w.Now.Add(time.Second)}
		}, nil},
		{"owner not seen for 30 seconds since this node started", func(w *planWorld) {
			delete(w.Nodes, w.owner[0])
			w.UnknownNode = world.Node{AbsentSince: w.Now.Add(-30 * time.Second), UnknownUntil: w.Now}
		}, []string{"place web[0]: node $0 failed"}},
		{"owner is restarting, as it announced", func(w *planWorld) {
			w.die(0)
			w.node(0, func(n *world.Node) { n.UnknownUntil = w.Now.Add(time.Nanosecond) })
		}, nil},
		{"owner announced a restart, and did not come back in time", func(w *planWorld) {
			w.die(0)
			w.node(0, func(n *world.Node) { n.UnknownUntil = w.Now })
		}, []string{"place web[0]: node $0 failed"}},
		{"owner died, and failover_after has not passed", func(w *planWorld) {
			w.job.Spec.FailoverAfter = api.Duration(time.Second + 1)
			w.die(0)
		}, nil},
		{"owner died, and failover_after has passed", func(w *planWorld) { w.job.Spec.FailoverAfter = api.Duration(time.Second); w.die(0) },
			[]string{"place web[0]: node $0 failed"}},
		{"owner died, and its name and the reason are known", func(w *planWorld) {
			w.die(0)
			w.node(0, func(n *world.Node) { n.Name, n.DownReason = "vps2", "connection refused" })
		}, []string{"place web[0]: vps2 failed (connection refused at $t)"}},
		{"owner left: no deadline counts", func(w *planWorld) {
			w.job.Spec.FailoverAfter = api.Duration(time.Hour)
			w.die(0)
			w.node(0, func(n *world.Node) { n.Left, n.UnknownUntil = true, w.Now.Add(time.Hour) })
		}, []string{"place web[0]: node $0 left"}},

		{"freeze: owner died", func(w *planWorld) { w.job.Spec.OnPartition = "freeze"; w.die(0) }, nil},
		{"freeze: owner left", func(w *planWorld) {
			w.job.Spec.OnPartition = "freeze"
			w.die(0)
			w.node(0, func(n *world.Node) { n.Left = true })
		}, []string{"place web[0]: node $0 left"}},
		{"freeze: owner drains, and may know of a later attempt", func(w *planWorld) {
			w.job.Spec.OnPartition = "freeze"
			w.node(0, func(n *world.Node) { n.State, n.Unsynced = world.StateDraining, true })
		}, nil},
		{"freeze: owner was removed", func(w *planWorld) { w.job.Spec.OnPartition = "freeze"; delete(w.Nodes, w.owner[0]) },
			[]string{"place web[0]: node $0 failed"}},
		{"freeze: owner was removed long ago, and only gossip still knows it", func(w *planWorld) {
			w.job.Spec.OnPartition = "freeze"
			w.die(0)
			w.node(0, func(n *world.Node) { n.Member = false })
		}, []string{"place web[0]: node $0 failed"}},
		{"freeze: the task failed by itself", func(w *planWorld) { w.job.Spec.OnPartition = "freeze"; failed(w, 1, time.Minute) },
			[]string{"place web[0]: attempt @2 failed: exited with code 1"}},

		{"failed a moment ago", func(w *planWorld) { failed(w, 3, bidding.Backoff(3, 0.5)-1) }, nil},
		{"failed long enough ago", func(w *planWorld) { failed(w, 3, bidding.Backoff(3, 0.5)) },
			[]string{"place web[0]: attempt @2 failed: exited with code 1"}},
		{"failed, and its node died", func(w *planWorld) { failed(w, 1, time.Minute); w.die(0) },
			[]string{"place web[0]: attempt @2 failed: exited with code 1"}},
		{"failed very often: the pause is five minutes at most", func(w *planWorld) { failed(w, math.MaxInt, 5*time.Minute) },
			[]string{"place web[0]: attempt @2 failed: exited with code 1"}},
		{"the last auction found no taker: the pause lasts", func(w *planWorld) {
			w.die(0)
			w.Memory[w.job.Slot(0)] = vacant(world.Vacancy{RetryAt: w.Now.Add(1)})
		}, nil},
		{"the last auction found no taker: the pause is over", func(w *planWorld) {
			w.die(0)
			w.Memory[w.job.Slot(0)] = vacant(world.Vacancy{RetryAt: w.Now})
		}, []string{"place web[0]: node $0 failed"}},
		{"failed, and the last auction found no taker: the longer pause counts", func(w *planWorld) {
			failed(w, 3, 0)
			w.Memory[w.job.Slot(0)] = vacant(world.Vacancy{RetryAt: w.Now})
		}, nil},
		{"the task was stopped, and is wanted again",
			func(w *planWorld) { w.slot(0).State = api.Stopped }, []string{"place web[0]: the previous instance was stopped"}},
		{"the task is stopping, and is wanted again", func(w *planWorld) { w.slot(0).State = api.Stopping },
			[]string{"place web[0]: the previous instance was stopping"}},
		{"not running after twice the start timeout", func(w *planWorld) {
			w.slot(0).State = api.Pulling
			w.changed[w.job.Slot(0)] = w.Now.Add(-2*time.Duration(w.job.Spec.StartTimeout) - 1)
		}, []string{"place web[0]: node $0 did not start the task in time"}},
		{"freeze: not running after twice the start timeout, as far as is known", func(w *planWorld) {
			w.job.Spec.OnPartition, w.slot(0).State = "freeze", api.Pulling
			w.changed[w.job.Slot(0)] = time.Time{}
		}, nil},
		{"not running, and twice the start timeout has not passed", func(w *planWorld) {
			w.slot(0).State = api.Accepted
			w.changed[w.job.Slot(0)] = w.Now.Add(-2 * time.Duration(w.job.Spec.StartTimeout))
		}, nil},
		{"its owner is about to restart it", func(w *planWorld) { w.waits(0, 0) }, nil},
		{"the pause before its restart is longer than the start timeout", func(w *planWorld) {
			w.job.Spec.StartTimeout = api.Duration(time.Second)
			w.waits(0, 6*time.Second)
		}, nil},
		{"its owner has not restarted it in time", func(w *planWorld) {
			w.job.Spec.StartTimeout = api.Duration(time.Second)
			w.waits(0, 6*time.Second+1)
		}, []string{"place web[0]: node $0 did not start the task in time"}},
		{"about to be restarted, and its owner drains", func(w *planWorld) {
			w.waits(0, 0)
			w.node(0, func(n *world.Node) { n.State = world.StateDraining })
		}, []string{"move web[0]: node is draining"}},
		{"about to be restarted, and the owner of another slot drains", func(w *planWorld) {
			w.waits(0, 0)
			w.node(1, func(n *world.Node) { n.State = world.StateDraining })
		}, []string{"move web[1]: node is draining"}},
		{"update: an old task is about to be restarted",
			func(w *planWorld) { w.waits(0, 0); w.job.Hash = "new" }, []string{"move web[0]: the job has changed"}},
		{"update: a new task exits, so the old ones stay", func(w *planWorld) {
			w.waits(0, 0)
			w.job.Hash, w.slot(0).Hash = "new", "new"
		}, nil},
		{"running for a long time", func(w *planWorld) { w.changed[w.job.Slot(0)] = time.Time{} }, nil},

		{"complete, and its owner died", func(w *planWorld) { batch(w); w.slot(0).State = api.Complete; w.die(0) }, nil},
		{"complete, and its owner left", func(w *planWorld) {
			batch(w)
			w.slot(0).State = api.Complete
			w.node(0, func(n *world.Node) { n.Alive, n.Left = false, true })
		}, nil},
		{"complete, and its owner drains", func(w *planWorld) {
			batch(w)
			w.slot(0).State = api.Complete
			w.node(0, func(n *world.Node) { n.State = world.StateDraining })
		}, nil},
		{"complete, and the job has changed since", func(w *planWorld) {
			batch(w)
			w.slot(0).State, w.slot(0).Hash = api.Complete, "old"
		}, nil},
		{"a batch task is stopping: the next attempt waits for its end",
			func(w *planWorld) { batch(w); w.slot(0).State = api.Stopping }, nil},
		{"a batch task was stopping when its owner announced a restart", func(w *planWorld) {
			batch(w)
			w.slot(0).State = api.Stopping
			w.die(0)
			w.node(0, func(n *world.Node) { n.UnknownUntil = w.Now.Add(time.Second) })
		}, nil},
		{"a batch task was stopping when its owner died", func(w *planWorld) { batch(w); w.slot(0).State = api.Stopping; w.die(0) },
			[]string{"place web[0]: the previous instance was stopping"}},

		{"update", func(w *planWorld) { w.job.Hash = "new" }, []string{"move web[0]: the job has changed"}},
		{"update: two at a time", func(w *planWorld) {
			w.job.Hash = "new"
			w.job.Spec.MaxParallel = 2
		}, []string{"move web[0 1]: the job has changed"}},
		{"update: all at once", func(w *planWorld) {
			w.job.Hash = "new"
			w.job.Spec.MaxParallel = 9
		}, []string{"move web[0 1 2]: the job has changed"}},
		{"update: one is being replaced", func(w *planWorld) {
			w.job.Hash = "new"
			w.slot(2).State, w.slot(2).Hash = api.Starting, "new"
			w.recent(2)
		}, nil},
		{"update: one of two at a time is being replaced", func(w *planWorld) {
			w.job.Hash, w.job.Spec.MaxParallel = "new", 2
			w.slot(2).State, w.slot(2).Hash = api.Pulling, "new"
			w.recent(2)
		}, []string{"move web[0]: the job has changed"}},
		{"update: the first is done", func(w *planWorld) {
			w.job.Hash = "new"
			w.slot(0).Hash = "new"
		}, []string{"move web[1]: the job has changed"}},
		{"update: a new task fails, so the old ones stay", func(w *planWorld) {
			w.job.Hash = "new"
			w.slot(0).State, w.slot(0).Hash, w.slot(0).Failures = api.Failed, "new", 9
			w.recent(0)
		}, nil},
		{"update: a new task fails, with two at a time", func(w *planWorld) {
			w.job.Hash, w.job.Spec.MaxParallel = "new", 2
			w.slot(0).State, w.slot(0).Hash, w.slot(0).Failures = api.Failed, "new", 9
			w.recent(0)
		}, []string{"move web[1]: the job has changed"}},
		{"a task fails, and the owner of another drains", func(w *planWorld) {
			w.slot(0).State, w.slot(0).Failures = api.Failed, 9
			w.recent(0)
			w.node(1, func(n *world.Node) { n.State = world.StateDraining })
		}, []string{"move web[1]: node is draining"}},
		{"the driver stopped working on its node less than a minute ago", func(w *planWorld) {
			w.node(1, func(n *world.Node) {
				n.LostDrivers = map[string]time.Time{w.job.Spec.Driver: w.Now.Add(-59 * time.Second)}
			})
		}, nil},
		{"the driver stopped working on its node a minute ago", func(w *planWorld) {
			w.node(1, func(n *world.Node) { n.LostDrivers = map[string]time.Time{w.job.Spec.Driver: w.Now.Add(-time.Minute)} })
		}, []string{"move web[1]: driver " + nodetest.Job("web", 1).Spec.Driver + " on its node is unavailable"}},
		{"the driver stopped working on its node a minute ago, while the task was starting", func(w *planWorld) {
			w.slot(0).State = api.Starting
			w.recent(0)
			w.node(0, func(n *world.Node) { n.LostDrivers = map[string]time.Time{w.job.Spec.Driver: w.Now.Add(-time.Minute)} })
		}, []string{"move web[0]: driver " + nodetest.Job("web", 1).Spec.Driver + " on its node is unavailable"}},
		{"another driver stopped working on its node", func(w *planWorld) {
			w.node(1, func(n *world.Node) { n.LostDrivers = map[string]time.Time{"other": w.Now.Add(-time.Hour)} })
		}, nil},
		{"owner died, but the slot's record has changed since: a partition is healing", func(w *planWorld) {
			w.node(0, func(n *world.Node) { n.Alive, n.State, n.AbsentSince = false, "", w.Now.Add(-time.Minute) })
			w.changed[w.job.Slot(0)] = w.Now.Add(-time.Second)
		}, nil},
		{"owner died, the slot's record has changed since, but the owner did not come back", func(w *planWorld) {
			w.node(0, func(n *world.Node) { n.Alive, n.State, n.AbsentSince = false, "", w.Now.Add(-time.Minute) })
			w.changed[w.job.Slot(0)] = w.Now.Add(-10 * time.Second)
		}, []string{"place web[0]: node $0 failed"}},
		{"owner died, and the slot's record changed right after", func(w *planWorld) {
			w.node(0, func(n *world.Node) { n.Alive, n.State, n.AbsentSince = false, "", w.Now.Add(-5*time.Second) })
			w.changed[w.job.Slot(0)] = w.Now.Add(-time.Second)
		}, []string{"place web[0]: node $0 failed"}},
		{"update: no node takes the first, so the next is tried", func(w *planWorld) {
			w.job.Hash = "new"
			w.moveAt(w.job.Slot(0), w.Now.Add(1))
		},
			[]string{"move web[1]: the job has changed"}},
		{"update: no node took the first a while ago, so it is tried again", func(w *planWorld) {
			w.job.Hash = "new"
			w.moveAt(w.job.Slot(0), w.Now)
		},
			[]string{"move web[0]: the job has changed"}},
		{"update: a slot that cannot be moved from a draining node does not hold it up", func(w *planWorld) {
			w.job.Hash = "new"
			w.slot(1).Hash = "new"
			w.node(1, func(n *world.Node) { n.State = world.StateDraining })
			w.moveAt(w.job.Slot(1), w.Now.Add(1))
		}, []string{"move web[0]: the job has changed"}},
		{"a batch task is being moved: the others wait, though their owners drain", func(w *planWorld) {
			batch(w)
			w.slot(0).State = api.Stopping
			for i := range 2 {
				w.node(i, func(n *world.Node) { n.State = world.StateDraining })
			}
		}, nil},
		{"update: no node takes any", func(w *planWorld) {
			w.job.Hash = "new"
			for i := range 3 {
				w.moveAt(w.job.Slot(i), w.Now.Add(1))
			}
		}, nil},
		{"update: an unserved slot comes first", func(w *planWorld) { w.job.Hash = "new"; w.die(1) },
			[]string{"place web[1]: node $1 failed"}},
		{"update: a slot that cannot be placed does not hold it up", func(w *planWorld) {
			w.job.Hash = "new"
			w.die(1)
			w.Memory[w.job.Slot(1)] = vacant(world.Vacancy{RetryAt: w.Now.Add(1)})
		}, []string{"move web[0]: the job has changed"}},
		{"owner drains", func(w *planWorld) {
			w.node(1, func(n *world.Node) { n.State = world.StateDraining })
		}, []string{"move web[1]: node is draining"}},
		{"owner is about to leave", func(w *planWorld) { w.node(1, func(n *world.Node) { n.State = world.StateLeaving }) },
			[]string{"move web[1]: node is leaving"}},
		{"owner of a batch task drains", func(w *planWorld) {
			batch(w)
			w.node(1, func(n *world.Node) { n.State = world.StateDraining })
		}, []string{"move web[1]: node is draining"}},
		{"this node drains: it still coordinates", func(w *planWorld) {
			w.Nodes[w.Self] = &world.Node{ID: w.Self, Alive: true, State: world.StateDraining}
			w.die(0)
		}, []string{"place web[0]: node $0 failed"}},
		{"this node is starting: it does nothing", func(w *planWorld) {
			w.Nodes[w.Self] = &world.Node{ID: w.Self, Alive: true, State: world.StateStarting}
			w.die(0)
		}, nil},
		{"this node is leaving: it does nothing", func(w *planWorld) {
			w.Nodes[w.Self] = &world.Node{ID: w.Self, Alive: true, State: world.StateLeaving}
			w.die(0)
		}, nil},
		{"this node is the coordinator, but new: it leaves repairs to others", func(w *planWorld) { w.renew(w.Self); w.die(0) }, nil},
		{"the coordinator is new: the next rank repairs", func(w *planWorld) {
			w.renew(w.Self)
			w.Self = w.owner[0]
			w.die(1)
		}, []string{"place web[1]: node $1 failed"}},
		{"the coordinator is new: the next rank places no new slots", func(w *planWorld) {
			w.renew(w.Self)
			w.Self = w.owner[0]
			w.job.Spec.Replicas = 4
		}, nil},
		{"the coordinator is new, and so is the next rank", func(w *planWorld) {
			w.renew(w.Self, w.owner[0])
			w.Self = w.owner[0]
			w.die(1)
		}, nil},
		{"the coordinator is new: the third rank leaves repairs to the second",
			func(w *planWorld) { w.renew(w.Self); w.Self = w.owner[1]; w.die(2) }, nil},
		{"this node is new, but alone", func(w *planWorld) { w.renew(w.Self); w.die(0); w.die(1); w.die(2) },
			[]string{"place web[0 1 2]: node $0 failed; node $1 failed; node $2 failed"}},
		{"the job was removed and created again: the old records do not count",
			func(w *planWorld) { w.job.Stamp.Major++ }, []string{"place web[0 1 2]: first placement"}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			w := newPlanWorld()
			test.change(w)
			for i, want := range test.want {
				for slot, id := range w.owner {
					want = strings.ReplaceAll(want, fmt.Sprint("$", slot), id.Short())
				}
				test.want[i] = strings.ReplaceAll(want, "$t", w.Now.Add(-time.Second).UTC().Format("15:04:05.000Z"))
			}
			if slices.ContainsFunc(test.want, func(s string) bool { return strings.Contains(s, "; ") }) { // reasons are sorted
				head, reasons, _ := strings.Cut(test.want[0], ": ")
				sorted := strings.Split(reasons, "; ")
				slices.Sort(sorted)
				test.want[0] = head + ": " + strings.Join(sorted, "; ")
			}
			if got := nodetest.Strings(w.plan()); !slices.Equal(got, test.want) {
				t.Errorf("got %q, want %q", got, test.want)
			}
		})
	}
}

// waits changes the record of a slot: its task exited that long ago, and its owner will restart it
// after a pause of four seconds.
func (w *planWorld) waits(i int, ago time.Duration) {
	a := w.slot(i)
	a.State, a.Restarts, a.FinishedAt = api.Starting, 2, w.Now.Add(-ago)
	w.changed[a.Key] = w.Now.Add(-ago)
}

func (w *planWorld) recent(i int) { w.changed[w.job.Slot(i)] = w.Now }

// If a slot stays unserved, a node that is not the coordinator waits for some seconds. Then it asks
// the nodes that rank higher, and places the slot itself if none of them does.
func TestPlanOfOthers(t *testing.T) {
	w := newPlanWorld()
	w.Self = w.owner[2] // the last rank
	w.job.Hash = "new"  // only the coordinator moves tasks
	w.slot(2).Hash = "new"
	w.die(0)
	higher := world.Ranks("web", api.FormatOne, w.Nodes)[:2] // the dead node has no rank
	expect := func(what string, want ...string) {
		t.Helper()
		if got := nodetest.Strings(w.plan()); !slices.Equal(got, want) {
			t.Fatalf("%s: got %q, want %q", what, got, want)
		}
	}
	k := w.job.Slot(0)
	expect("at once")
	if len(w.vacancies()) != 1 {
		t.Fatalf("got unserved slots %v, want %s", w.vacancies(), k)
	}
	m := w.Memory[k].Vacancy
	if !m.Since.Equal(w.Now) || m.StepInDelay != plan.MinStepInDelay+plan.StepInJitter/2 {
		t.Fatalf("the node remembers %+v about the unserved slot", m)
	}
	w.Now = w.Now.Add(m.StepInDelay - 1)
	expect("before the node has waited long enough")
	w.Now = w.Now.Add(1)
	expect("when it has waited long enough", "ask 2 higher ranks about web[0]")
	if got, want := w.plan()[0],
		(action.AskHigher{Job: "web", Incarnation: 7, Slots: []int{0}, Higher: higher}); !reflect.DeepEqual(got, want) {
		t.Fatalf("got %+v, want %+v", got, want)
	}
	m.NextQueryAt, m.QueryCount = w.Now.Add(5*time.Second), 1 // a higher rank takes care of it
	expect("when a higher rank takes care of the slot")
	w.Now = w.Now.Add(5 * time.Second)
	expect("when the slot is still unserved after that", "ask 2 higher ranks about web[0]")
	m.StepIn, m.NextQueryAt = true, w.Now.Add(time.Hour)
	expect("when the higher ranks do not answer, but are connected")
	for _, id := range higher {
		w.Nodes[id].Unsynced = true
	}
	expect("when the higher ranks are not connected", "place web[0]: node "+w.owner[0].Short()+" failed")
	for _, id := range higher {
		w.Nodes[id].Unsynced = false
	}
	w.Now = w.Now.Add(2 * plan.MinStepInDelay)
	expect("when the higher ranks have not answered for long", "place web[0]: node "+w.owner[0].Short()+" failed")
	m.RetryAt = w.Now.Add(time.Second)
	expect("when the pause after an auction without a taker lasts")
	w.Nodes[w.owner[0]] = &world.Node{ID: w.owner[0], Alive: true, State: world.StateReady}
	expect("when the slot is served again")
	if got := w.vacancies(); len(got) != 0 {
		t.Errorf("slots %v are served, but still remembered as unserved", got)
	}
}

// Running tasks are moved by the highest-ranked node that is reached by more than gossip.
func TestMovesOfSilentCoordinators(t *testing.T) {
	w := newPlanWorld()
	ranks := world.Ranks("web", api.FormatOne, w.Nodes)
	w.Self, w.job.Hash = ranks[2], "new"
	for silent, want := range [][]string{nil, nil, {"move web[0]: the job has changed"}} {
		if silent > 0 {
			w.Nodes[ranks[silent-1]].GossipOnly = true
		}
		if got := nodetest.Strings(w.plan()); !slices.Equal(got, want) {
			t.Errorf("only gossip reaches %d of the 2 higher ranks: got %q, want %q", silent, got, want)
		}
	}
}

func TestObserve(t *testing.T) {
	w := newPlanWorld()
	stopped := nodetest.Job("stopped", 2)
	stopped.Stopped = true
	w.Jobs = append(w.Jobs, stopped)
	gone := record.SlotKey{Job: "gone", Incarnation: 1, Slot: 0}
	w.Memory[gone] = vacant(world.Vacancy{})
	w.die(0)
	nodetest.Observe(&w.World)
	k := w.job.Slot(0)
	if got := w.vacancies(); !slices.Equal(got, []record.SlotKey{k}) {
		t.Fatalf("got unserved slots %v, want only %v", got, k)
	}
	first := *w.Memory[k].Vacancy
	w.Now = w.Now.Add(time.Minute)
	nodetest.Observe(&w.World)
	if got := *w.Memory[k].Vacancy; !reflect.DeepEqual(got, first) {
		t.Errorf("a second look changed what is remembered: got %+v, want %+v", got, first)
	}
	w.node(0, func(n *world.Node) { n.UnknownUntil = w.Now.Add(1) })
	nodetest.Observe(&w.World)
	if len(w.vacancies()) != 0 {
		t.Errorf("the slot is remembered as unserved, although its owner may come back")
	}
}
