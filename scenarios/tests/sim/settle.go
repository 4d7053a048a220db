package sim

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// This file checks the state that a cluster must reach after its faults have ended.

// settle waits until everything is as it should be, and then checks that nothing more happens.
func (s *Sim) settle() time.Duration {
	began := s.now
	s.runUntil(s.now+operatorTime, s.fine)
	if len(s.plan.Rest) > 0 {
		s.runUntil(s.now+lastingTime, s.fine)
	}
	s.runUntil(max(s.now, s.plan.lastStepAt()), s.fine)

	// Replicas spread a minute or more after a node has returned. The cluster then has to settle again.
	for since := began; s.awaitSettled(since + settleTime); since = s.now {
		took := s.now - began
		if moved := s.checkQuiet(); !moved {
			return took
		}
		if took > 2*settleTime {
			s.violate("endless", "nodes still try to move tasks after %s", took)
		}
	}
	return 0
}

// awaitSettled reports whether everything is as it should be by the deadline.
func (s *Sim) awaitSettled(deadline time.Duration) bool {
	var why string
	var busyUntil time.Duration
	for s.now < deadline {
		if !s.runUntil(s.now+2*time.Second, s.fine) {
			return false
		}
		if slices.ContainsFunc(s.healed(), (*agent).awaitsTimer) {
			busyUntil = s.now + timerSlack
		}
		why = s.unsettled()
		if why == "" && s.now >= busyUntil {
			break
		}
	}
	if why != "" {
		rule, _, _ := strings.Cut(why, ":")
		s.violate(rule, "not within %s: %s", settleTime, why)
	}
	return s.fine()
}

// checkQuiet checks that nothing happens in a settled cluster, unless a node begins an automatic move, which it reports.
func (s *Sim) checkQuiet() (moved bool) {
	began := s.now
	s.runUntil(s.now+5*time.Second, s.fine)
	starts := s.starts
	auctions := s.auctions
	writes := s.writes
	s.runUntil(s.now+quietTime, s.fine)
	if s.moves.activeAt >= began {
		return true
	}

	if s.full(s.healed(), specOf("web", 1, 0).Resources) || s.lostAny() || s.hasGlobalJob() || s.hasStrandedWorker() {
		if n := s.auctions - auctions; n > pendingMost {
			s.violate("unquiet", "%d auctions within %s, although no node can take a task", n, quietTime)
		}
		auctions = s.auctions // slots that wait for room, for lost data, or for the only node that may have them are tried again
	}
	if s.violation == nil && (s.starts != starts || s.auctions != auctions || s.writes != writes) {
		s.violate("unquiet", "after it had settled: %d starts, %d auctions, %d writes in %s",
			s.starts-starts, s.auctions-auctions, s.writes-writes, quietTime)
	}
	if why := s.unsettled(); s.violation == nil && why != "" {
		s.violate("unquiet", "after it had settled: %s", why)
	}
	s.checkFigures()
	return false
}

// healed returns the agents of healed hosts.
func (s *Sim) healed() (out []*agent) {
	for _, h := range s.hosts {
		if h.agent != nil && !h.outside {
			out = append(out, h.agent)
		}
	}
	return out
}

// unsettled says what is not as it should be, or returns "". The first word names the rule.
func (s *Sim) unsettled() string {
	agents := s.healed()
	for _, a := range agents {
		if a.core.Phase.CheckReady() != nil {
			return "unready: " + a.host.name
		}
		if a.table.Digest() != agents[0].table.Digest() {
			return fmt.Sprintf("diverged: the tables of %s and %s differ", a.host.name, agents[0].host.name)
		}
	}
	for _, id := range s.retired {
		if !s.removed[id] && s.known(agents, id) {
			return "unforgotten: a node that was wiped is still a member"
		}
	}
	if len(agents) == 0 {
		return ""
	}
	t := agents[0].table
	if r := s.lost(t); r != "" {
		return "lost: " + r
	}
	if r := split(agents); r != "" {
		return r
	}
	if r := orphaned(t); r != "" {
		return r
	}
	return cmp.Or(s.misplaced(agents), s.undone(agents[0].core), s.missedSchedule(agents[0].core), s.splitVolume(agents),
		s.unreplicated(agents), s.unexplained(agents), s.divergedLost(), s.brokenConstraint(), stillTogether(agents),
		s.detachedSidecar(agents), s.lostUserWrite(t), outdated(agents))
}

// split names a record that differs between two nodes although its stamp is the same.
func split(agents []*agent) (why string) {
	for _, a := range agents[1:] {
		a.table.Range("", func(r gossip.Record) bool {
			if o, ok := agents[0].table.Get(r.Key); ok && o.Stamp == r.Stamp && !bytes.Equal(o.Value, r.Value) {
				why = fmt.Sprintf("diverged: %s has one stamp and two values, on %s and %s", r, agents[0].host.name, a.host.name)
			}
			return why == ""
		})
	}
	return why
}

// orphaned names a slot record whose job is not in the table in that incarnation, or returns "".
func orphaned(t *gossip.Table) (why string) {
	t.Range("a/", func(r gossip.Record) bool {
		k := keyOf(r)
		if j, ok := t.Get("j/" + k.Job); !ok || int64(j.Stamp.Major) != k.Incarnation {
			why = "orphaned: " + r.String()
		}
		return why == ""
	})
	return why
}

func (s *Sim) known(agents []*agent, id api.NodeID) bool {
	for _, a := range agents {
		if r, ok := a.table.Get("m/" + string(id)); ok && !r.Removed {
			return true
		}
	}
	return false
}

// misplaced compares the running containers with what the table wants. It says what is wrong, or returns "".
func (s *Sim) misplaced(agents []*agent) string {
	running := runningBySlot(slices.Concat(agents, s.halfBrokenInReach(agents)))
	view := agents[0].core
	for _, name := range jobNames {
		j := view.Table.Job(name)
		if j == nil || j.Removed {
			continue
		}
		if name == jobGlobal {
			if why := s.misplacedGlobal(agents, j, running); why != "" {
				return why
			}
			continue
		}
		for i := range j.Replicas() {
			slot := slotName(j.Slot(i))
			have := running[slot]
			delete(running, slot)
			if why := s.misplacedSlot(agents, j, i, have); why != "" {
				return why
			}
		}
	}
	for _, slot := range sortedKeys(running) {
		return "leftover:" + places(running[slot])
	}
	return ""
}

// runningBySlot returns the containers that run on the hosts of agents.
func runningBySlot(agents []*agent) map[string][]*runtime.Container {
	running := map[string][]*runtime.Container{}
	for _, a := range agents {
		for _, c := range a.host.engine.containers {
			if c.State == runtime.Running {
				running[slotOf(c.Labels)] = append(running[slotOf(c.Labels)], c)
			}
		}
	}
	return running
}

// slotName names a slot as slotOf does.
func slotName(k record.SlotKey) string { return fmt.Sprintf("%s/%d/%d", k.Job, k.Incarnation, k.Slot) }

// misplacedSlot is misplaced for slot i of j, whose running instances are have.
func (s *Sim) misplacedSlot(agents []*agent, j *record.Job, i int, have []*runtime.Container) string {
	k := j.Slot(i)
	rec := agents[0].core.Table.Slot(k)
	switch {
	case !j.WantsSlot(i):
		if len(have) > 0 {
			return "leftover:" + places(have) + " is not wanted"
		}
	case rec != nil && rec.State == api.Complete && len(have) == 0:
		if !s.worked[slotName(k)] {
			return "undone: " + k.String() + " is complete, but has not done its work"
		}
		if k.Job != jobScheduled && !slices.Equal(s.commands[rec.ContainerID], j.Spec.Command) { // its next run has the new version
			return "oldspec: " + k.String() + " is complete, but ran an old specification"
		}
	case rec != nil && len(have) == 0 && s.halfBroken(agents, rec.Owner()) && mayStillRun(j, rec):
		// Gossip says that its node is alive, and no other node can know better.
	case k.Job == "once" && s.spent(agents, rec, len(have)):
		// Its one attempt is over, or may be.
	case len(have) == 0 && s.mayStayDown(agents, j, k, rec):
	case batch(k.Job):
		return "unfinished: " + k.String() + " " + stateOf(rec)
	default:
		return s.misplacedService(agents, j, i, have)
	}
	return ""
}

// mayStayDown reports whether a slot needs no instance, because it has no try left or only a minority could take it over.
func (s *Sim) mayStayDown(agents []*agent, j *record.Job, k record.SlotKey, rec *record.Assignment) bool {
	return s.usedAllAttempts(rec) || s.lostOnlyTry(agents, j, rec) || s.waitsForRemoval(agents, j, k)
}

// mayStillRun reports whether rec says that a task runs the current version of j, or that a batch task is stopping. A single worker may
// run an old version, because its update waits until its node stops it.
func mayStillRun(j *record.Job, rec *record.Assignment) bool {
	mayStay := rec.Hash == j.Hash || world.RunsAlone(&j.Spec, rec)
	return rec.State == api.Running && mayStay || rec.State == api.Stopping && batch(j.Spec.Name)
}

// misplacedService is misplacedSlot for a wanted slot of a service, which needs exactly one instance.
func (s *Sim) misplacedService(agents []*agent, j *record.Job, i int, have []*runtime.Container) string {
	k := j.Slot(i)
	rec := agents[0].core.Table.Slot(k)
	switch {
	case len(have) > 1 && !s.isUpdateFrozen(agents, j, rec, have):
		return "doubled:" + places(have)
	case j.Spec.Frozen() && s.inProgress(agents, rec):
		return "unserved: " + k.String() + " " + stateOf(rec)
	case j.Spec.Frozen() && rec != nil && s.away(agents, rec.Owner()) && !s.removed[rec.Owner()]:
		// It waits for its owner, as the job asks. The instance before it goes on.
	case j.Spec.Frozen() && len(s.plan.Rest) > 0:
		// If the coordinator cannot reach the owner, it does not know whether the slot may
		// move.
	case len(have) == 0 && k.Job == "vault" && s.lostData(j, i):
		// It waits until a user decides to start without the data.
	case len(have) == 0 && k.Job != jobUrgent && s.full(agents, j.Spec.Resources):
		// No node has room.
	case len(have) == 0:
		return "unserved: " + k.String() + " " + stateOf(rec)
	default:
		return s.misplacedInstance(agents, j, rec, have)
	}
	return ""
}

// misplacedInstance compares the only instance in have with its job and the record of its slot.
func (s *Sim) misplacedInstance(agents []*agent, j *record.Job, rec *record.Assignment, have []*runtime.Container) string {
	switch {
	case s.removed[have[0].Labels.Node] && !s.known(agents, have[0].Labels.Node):
		return "leftover:" + places(have) + ", whose node was removed"
	case s.runsOld(j, rec, have[0]):
		return "oldspec:" + places(have)
	case rec != nil && rec.ReplacedHash != "":
		return "unproven:" + places(have) + ", and the table says " + stateOf(rec)
	case rec == nil || rec.Owner() != have[0].Labels.Node || rec.State != api.Running || rec.ContainerID != have[0].ID:
		return "misplaced:" + places(have) + ", but the table says " + stateOf(rec)
	}
	return ""
}

// spent reports whether a slot that runs at most once may be without a complete task: its one
// attempt has ended, or may have, or the slot waits for room or for a node that was not healed.
func (s *Sim) spent(agents []*agent, rec *record.Assignment, running int) bool {
	switch {
	case running > 0:
		return false
	case rec == nil || rec.Declined:
		return slices.ContainsFunc(s.hosts, func(h *host) bool { return h.outside }) || s.full(agents, specOf("once", 1, 0).Resources)
	}
	return rec.State.Final() || s.away(agents, rec.Owner())
}

// full reports whether none of the agents' hosts has room for one more task.
func (s *Sim) full(agents []*agent, need api.Resources) bool {
	for _, a := range agents {
		if a.host.leaving {
			continue
		}
		var used api.Resources
		for _, c := range a.host.engine.containers {
			if c.State == runtime.Running && c.Labels.Node == a.id {
				used = used.Add(c.Labels.Resources)
			}
		}
		if used.Add(need).Fits(a.host.room) {
			return false
		}
	}
	return true
}

// isUpdateFrozen reports whether the instances are different old versions that wait for their
// replacement, which stays on an unreachable node because the job asks for that.
func (s *Sim) isUpdateFrozen(agents []*agent, j *record.Job, rec *record.Assignment, have []*runtime.Container) bool {
	if !j.Spec.Frozen() || rec == nil || rec.Good() {
		return false
	}
	if !s.away(agents, rec.Owner()) || s.removed[rec.Owner()] {
		return false
	}

	versions := map[string]bool{}
	for _, c := range have {
		versions[c.Labels.TemplateHash] = true
	}
	return len(versions) == len(have)
}

// away reports whether a node is not among the healed ones.
func (s *Sim) away(agents []*agent, id api.NodeID) bool {
	return !slices.ContainsFunc(agents, func(a *agent) bool { return a.id == id })
}

func stateOf(a *record.Assignment) string {
	if a == nil {
		return "never placed"
	}
	return fmt.Sprintf("@%d %s on %s (%s)", a.Epoch(), a.State, a.Owner().Short(), a.Reason)
}
