package plan_test

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/plan"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// drawWorld draws a world of two jobs and four nodes in any state.
func drawWorld(t *rapid.T) *planWorld {
	w := newPlanWorld()
	w.Jobs = []*record.Job{nodetest.Job("db", 2), nodetest.Job("web", 3)}
	w.job = w.Jobs[1]
	clear(w.slots)
	ids := []api.NodeID{"a", "b", "c", "d"}
	w.Self = rapid.SampledFrom(ids).Draw(t, "self")
	for _, id := range ids {
		n := &world.Node{ID: id, Alive: rapid.Bool().Draw(t, "alive"), Member: rapid.IntRange(0, 5).Draw(t, "member") > 0}
		if n.Alive {
			n.State = rapid.SampledFrom([]string{world.StateReady, world.StateReady, world.StateReady,
				world.StateDraining, world.StateLeaving, world.StateStarting}).Draw(t, "state")
			n.JustStarted = rapid.IntRange(0, 3).Draw(t, "new") == 0
		} else {
			n.Left = rapid.IntRange(0, 3).Draw(t, "left") == 0
			n.AbsentSince = w.Now.Add(-nodetest.DrawAge(t, "absent"))
			if rapid.Bool().Draw(t, "announced") {
				n.UnknownUntil = n.AbsentSince.Add(time.Minute)
			}
		}
		w.Nodes[id] = n
	}
	if rapid.Bool().Draw(t, "never seen") {
		delete(w.Nodes, "d")
	}
	for _, j := range w.Jobs {
		j.Spec.Replicas = rapid.IntRange(0, 4).Draw(t, "replicas")
		j.Spec.MaxParallel = rapid.IntRange(1, 3).Draw(t, "max parallel")
		j.Stopped = rapid.IntRange(0, 5).Draw(t, "stopped") == 0
		if rapid.IntRange(0, 2).Draw(t, "batch") == 0 {
			j.Spec.Type = api.BatchJob
		}
		j.Spec.OnPartition = rapid.SampledFrom([]string{"replace", "replace", "freeze"}).Draw(t, "on partition")
		j.Spec.FailoverAfter = api.Duration(rapid.SampledFrom([]time.Duration{0, 0, 30 * time.Second}).Draw(t, "failover"))
		w.AuctionInProgress[j.Spec.Name] = rapid.IntRange(0, 5).Draw(t, "busy") == 0
		for i := range 5 {
			drawSlot(t, w, j, i, ids)
		}
	}
	return w
}

func drawSlot(t *rapid.T, w *planWorld, j *record.Job, i int, ids []api.NodeID) {
	states := []api.TaskState{"", api.Accepted, api.Pulling, api.Starting,
		api.Running, api.Running, api.Running, api.Stopping, api.Stopped, api.Failed}
	if j.Spec.Type == api.BatchJob {
		states = append(states, api.Complete)
	}
	k := j.Slot(i)
	if state := rapid.SampledFrom(states).Draw(t, "state"); state != "" {
		a := w.put(j, i, rapid.Uint64Range(1, 3).Draw(t, "epoch"), rapid.SampledFrom(ids).Draw(t, "owner"), state)
		a.Failures = rapid.IntRange(0, 9).Draw(t, "failures")
		if rapid.IntRange(0, 2).Draw(t, "old") == 0 {
			a.Hash = "old"
		}
		w.changed[k] = w.Now.Add(-nodetest.DrawAge(t, "changed"))
	}
	if rapid.IntRange(0, 2).Draw(t, "remembered") == 0 {
		w.Memory[k] = vacant(world.Vacancy{
			Since: w.Now.Add(-nodetest.DrawAge(t, "since")), StepInDelay: plan.MinStepInDelay,
			StepIn: rapid.Bool().Draw(t, "take over"), StepInSince: w.Now.Add(-nodetest.DrawAge(t, "silent")),
			RetryAt:     w.Now.Add(time.Duration(rapid.IntRange(-1, 1).Draw(t, "retry"))),
			NextQueryAt: w.Now.Add(time.Duration(rapid.IntRange(-1, 1).Draw(t, "ask"))),
		})
	}
	if rapid.IntRange(0, 3).Draw(t, "no taker") == 0 {
		w.moveAt(k, w.Now.Add(time.Duration(rapid.IntRange(-1, 1).Draw(t, "move"))))
	}
}

func TestPlanProperties(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := drawWorld(t)
		actions := w.plan()
		if again := w.plan(); !reflect.DeepEqual(actions, again) {
			t.Fatalf("Plan returned %q, then %q for the same world", nodetest.Strings(actions), nodetest.Strings(again))
		}
		inAction := map[record.SlotKey]int{}
		for _, act := range actions {
			switch a := act.(type) {
			case action.Auction:
				checkAuction(t, w, a)
				for _, i := range a.Slots {
					inAction[record.SlotKey{Job: a.Job, Incarnation: a.Incarnation, Slot: i}]++
				}
			case action.AskHigher:
				ranks := world.Ranks(a.Job, api.FormatOne, w.Nodes)
				if at := slices.Index(ranks, w.Self); at <= 0 || !slices.Equal(a.Higher, ranks[:at]) {
					t.Fatalf("%s asks %v, want all nodes above it in %v", w.Self, a.Higher, ranks)
				}
				for _, i := range a.Slots {
					k := record.SlotKey{Job: a.Job, Incarnation: a.Incarnation, Slot: i}
					inAction[k]++
					if got := w.Condition(planned(w, a.Job), k); got != world.Unserved {
						t.Fatalf("the node asks about slot %d, which has condition %d", i, got)
					}
				}
			default:
				t.Fatalf("unexpected action %T", act)
			}
			if s := act.String(); s == "" || len(s) > 500 || strings.ContainsAny(s, "\n%") {
				t.Fatalf("the action prints as %q", s)
			}
		}
		for k, n := range inAction {
			if n > 1 {
				t.Fatalf("%d actions are about %s: %q", n, k, nodetest.Strings(actions))
			}
		}
		checkNoneMissed(t, w, inAction)
	})
}

func planned(w *planWorld, name string) *record.Job {
	for _, j := range w.Jobs {
		if j.Spec.Name == name {
			return j
		}
	}
	return nil
}

// checkAuction checks that a node auctions only slots that are due, and only those that it is in
// charge of.
func checkAuction(t *rapid.T, w *planWorld, a action.Auction) {
	j := planned(w, a.Job)
	switch {
	case j == nil || j.Incarnation() != a.Incarnation || j.Stopped || w.AuctionInProgress[a.Job]:
		t.Fatalf("%s: the job is not known, stopped, or has an auction already", a)
	case len(a.Slots) == 0 || !slices.IsSorted(a.Slots) || a.Slots[0] < 0 || a.Slots[len(a.Slots)-1] >= j.Spec.Replicas:
		t.Fatalf("%s: want sorted slots of a job with %d replicas", a, j.Spec.Replicas)
	case !w.Nodes[w.Self].MayCoordinate():
		t.Fatalf("%s: a node in state %s must not hold auctions", a, w.Nodes[w.Self].State)
	}
	ranks := world.Ranks(a.Job, api.FormatOne, w.Nodes)
	coordinator := ranks[0] == w.Self
	// makes repairs for the new nodes that rank above it
	oldest := slices.IndexFunc(ranks, func(id api.NodeID) bool { return !w.Nodes[id].JustStarted })
	for _, i := range a.Slots {
		k := j.Slot(i)
		rec := w.slots[k]
		switch c := w.Condition(j, k); {
		case c == world.Undecided, c == world.Done:
			t.Fatalf("%s: slot %d must not be auctioned in condition %d", a, i, c)
		case c == world.Unserved && (a.Move || !coordinator && !w.Memory[k].Vacancy.StepIn &&
			!(rec != nil && oldest >= 0 && ranks[oldest] == w.Self) || w.Now.Before(w.Memory[k].Vacancy.RetryAt)):
			t.Fatalf("%s: this node must not place slot %d now: it is coordinator: %v, and remembers %+v", a, i, coordinator, w.Memory[k])
		case c == world.Served && (!a.Move || !coordinator || rec.State != api.Running ||
			w.Memory[k] != nil && w.Now.Before(w.Memory[k].MoveRetryAt)):
			t.Fatalf("%s: this node must not move slot %d now: the task is %s, and the node is coordinator: %v",
				a, i, rec.State, coordinator)
		case c == world.Served && rec.Hash == j.Hash && !w.Nodes[rec.Owner()].IsEvacuating():
			t.Fatalf("%s: slot %d need not move", a, i)
		}
	}
	if !a.Move {
		return
	}
	moving := len(a.Slots)
	for i := range j.Spec.Replicas {
		if k := j.Slot(i); w.Condition(j, k) == world.Served && w.slots[k].State != api.Running {
			moving++
		}
	}
	if moving > j.Spec.MaxParallel {
		t.Fatalf("%s: %d moves under way, want at most %d", a, moving, j.Spec.MaxParallel)
	}
}

// checkNoneMissed checks that a coordinator auctions all slots that are due.
func checkNoneMissed(t *rapid.T, w *planWorld, inAction map[record.SlotKey]int) {
	for _, j := range w.Jobs {
		ranks := world.Ranks(j.Spec.Name, api.FormatOne, w.Nodes)
		if len(ranks) == 0 || ranks[0] != w.Self || w.AuctionInProgress[j.Spec.Name] || len(ranks) > 1 && w.Nodes[w.Self].JustStarted {
			continue
		}
		for i := range j.Spec.Replicas {
			k := j.Slot(i)
			if !j.WantsSlot(i) || w.Condition(j, k) != world.Unserved || w.Now.Before(w.Memory[k].Vacancy.RetryAt) {
				continue
			}
			a := w.slots[k]
			if a != nil && a.State == api.Failed && w.Now.Sub(w.changed[k]) < bidding.Backoff(a.Failures, 0.5) {
				continue
			}
			if inAction[k] != 1 {
				t.Fatalf("%s is unserved and due, but %d actions are about it, want 1", k, inAction[k])
			}
		}
	}
}
