package sim

import (
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// This file checks auctions: which awards nodes accept and keep, how often a slot is tried, and the figures that nodes gossip.

// accepted checks that a node has room for the slots that it accepts, and may accept them.
func (s *Sim) accepted(a, from *agent, recs []gossip.Record) {
	for _, r := range recs {
		k := keyOf(r)
		s.noteSpare(a, r)
		if had := s.takes[r.Key]; s.allowsOneAttempt() && had != "" && !s.sparedJobs[k.Job] {
			s.violate("restless", "%s accepts %s, which %s has accepted before", a.host.name, r, had)
		}
		s.takes[r.Key] = a.host.name
		if j := a.core.Table.Job(k.Job); j == nil || j.Incarnation() != k.Incarnation || !j.WantsSlot(k.Slot) {
			s.violate("unwanted", "%s accepts %s, although its own table does not want the slot", a.host.name, r)
		}
		s.checkPlace(a.host, k.Job)
		s.checkTakeover(a, from, k)
		award := fmt.Sprintf("%s of %s", r, from.boot)
		s.note("accept", a.host.name, award)
		if other, ok := s.given[award]; ok && other != a.id {
			s.violate("reused", "%s was accepted by two nodes", award)
		}
		s.given[award] = a.id
	}
	if len(recs) == 0 {
		return
	}
	name := keyOf(recs[0]).Job
	if j := a.core.Table.Job(name); s.plan.serialized && !s.sparedJobs[name] && s.inMotion(j) > largestBatch(j) {
		s.violate("pace", "%d slots of %s move at once", s.inMotion(j), j.Spec.Name)
	}
	if ledger, _ := a.core.Ledger.Committed(); ledger.Free().CPUs < 0 || ledger.Free().Memory < 0 {
		s.violate("overcommit", "%s has accepted more tasks than it has room for", a.host.name)
	}
}

// largestBatch returns how many tasks of the job may be replaced at once. Only an update of the default pace may exceed its parallelism.
func largestBatch(j *record.Job) int {
	isUpdated := j.Previous != nil && j.Previous.TemplateHash(0) != j.Spec.TemplateHash(0)
	if isUpdated && j.Spec.MaxParallel == 0 && !j.Spec.StopFirst() {
		return max(1, j.Replicas()/2)
	}
	return j.Spec.Parallelism()
}

// inMotion counts the slots of a job that run while another node has accepted them.
func (s *Sim) inMotion(j *record.Job) (n int) {
	for i := range j.Replicas() {
		for _, h := range s.hosts {
			if h.agent == nil {
				continue
			}
			a := h.agent.core.Table.Slot(j.Slot(i))
			starting := a != nil && a.Owner() == h.id && a.State.Live() && a.State != api.Running
			if starting && len(s.instances(fmt.Sprintf("%s/%d/%d", j.Spec.Name, j.Incarnation(), i))) > 0 {
				n++
			}
		}
	}
	return n
}

// promised notes that a node has told a coordinator which awards it accepts.
func (s *Sim) promised(a *agent, recs []gossip.Record) {
	s.accepts[a.host] = append(s.accepts[a.host], recs...)
}

// checkAccepted checks that a node that starts again knows which awards it has accepted.
func (s *Sim) checkAccepted(a *agent) {
	for _, r := range s.accepts[a.host] {
		k := keyOf(r)
		if j, rec := a.core.Table.Job(k.Job), a.core.Table.Slot(k); j != nil &&
			j.Incarnation() == k.Incarnation && (rec == nil || rec.Epoch() < r.Stamp.Major) {
			s.violate("forgotten", "%s starts again, and has lost %s, which it had accepted", a.host.name, r)
		}
	}
}

// At most failuresMost starts of a slot may fail within failuresIn, as the pause between them
// grows.
const (
	failuresIn   = 40 * time.Second
	failuresMost = 20
)

func (s *Sim) failed(k record.SlotKey) {
	f := append(s.failures[k], s.now)
	s.failures[k] = f
	if n := len(f) - failuresMost; n >= 0 && s.now-f[n] < failuresIn && len(f) > failuresMost {
		s.violate("hurry", "%s failed to start %d times within %s", k, failuresMost, s.now-f[n])
	}
}

// checkFigures checks that each healed node knows the free resources and the number of tasks of each other one, as that node counts them.
// The cluster must have been quiet for so long that nodes have gossiped their corrections.
func (s *Sim) checkFigures() {
	agents := s.healed()
	for _, a := range agents {
		nodes := a.core.World(a.now()).Nodes
		for _, b := range agents {
			ledger, tasks := b.core.Ledger.Committed()
			if n := nodes[b.id]; n != nil && n.Alive && (n.Free != ledger.Free() || n.Tasks != tasks) {
				s.violate("misinformed", "%s believes that %s has %d tasks and %v free, but it has %d and %v",
					a.host.name, b.host.name, n.Tasks, n.Free, tasks, ledger.Free())
			}
		}
	}
}
