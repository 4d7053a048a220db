package sim

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// This file models what a node learns from the host of a dead member, and checks that a minority leaves the others' work alone.

// lookupTime is how long after a power cut the lookup of the host's address begins to fail.
const lookupTime = 8 * time.Second

// findsHalted reports whether the host of a member that the agent takes for dead shows that no agent is at work on it.
func (a *agent) findsHalted(id api.NodeID) bool {
	s := a.sim
	h := s.byID[id]
	if h == nil || a.holdsAlive(id) {
		return false
	}

	// All hosts that are unplugged or detached are on one subnet with a router.
	isDetached := func(h *host) bool { return h.detachedAt > 0 && s.busy() && s.now-h.detachedAt >= lookupTime }
	isUnplugged := h.unpluggedAt > 0 && h.agent == nil
	if isDetached(h) || isDetached(a.host) || isUnplugged && s.now-h.unpluggedAt >= lookupTime {
		reachesRouter := a.host.detachedAt == 0 || !s.busy()
		return members.FailedLookup{OnWorkingLAN: true, HasDefaultRoute: true, RouterAnswers: reachesRouter}.ProvesMissing()
	}
	if isUnplugged {
		return false
	}

	result := s.dial(a.host, id)
	return result == members.ProbeRefused || result == members.ProbeOpen && !h.awake()
}

// verdictAfter returns how long gossip needs now to find a node dead.
func (s *Sim) verdictAfter() time.Duration {
	if s.busy() {
		return detection + s.plan.lateVerdicts
	}
	return detection
}

// watchHosts has the agent's new silences confirmed, and notices when the host of a stopped agent no longer answers.
func (a *agent) watchHosts() {
	s := a.sim
	for _, h := range s.hosts {
		if h == a.host || a.members[h.id] == nil {
			continue
		}

		l := a.link(h.id)
		if s.dial(a.host, h.id) != members.ProbeUnclear {
			l.cutAt = 0
		} else {
			l.stoppedBoot = ""
			if s.plan.hasty && l.cutAt == 0 {
				l.cutAt = s.now
			}
		}

		isSilent := a.holdsAlive(h.id) && !a.routeTo(h.id).SilentSince.IsZero()
		if !isSilent {
			l.witnesses = 0
		} else if !l.polled {
			l.witnesses = a.pollWitnesses(h)
		}
		l.polled = isSilent
	}
}

// pollWitnesses returns the value of [members.Route.Witnesses] for a host that has fallen silent.
func (a *agent) pollWitnesses(silent *host) (count int) {
	s := a.sim
	for _, h := range s.hosts {
		responds := h != a.host && h.awake() && a.link(h.id).connected && s.linked(a.host, h)
		if !responds || h == silent || !h.dials(silent) {
			continue
		}
		if s.dial(h, silent.id) != members.ProbeUnclear {
			return 0
		}
		count++
	}
	return count
}

// unplug ends a host for good, as a power cut on the others' subnet does.
func (s *Sim) unplug(h *host) {
	s.vanish(h)
	h.unpluggedAt = s.now
}

// vanish ends a host for good without any answer, as a power cut behind a router does.
func (s *Sim) vanish(h *host) {
	s.cutLinks(Step{Do: "isolate", Host: h.index, For: time.Hour})
	h.crash()
}

// mustRunOnce reports whether only a node with half of the members may take over the job's tasks. Simulated tasks of jobs without
// published ports do not listen.
func mustRunOnce(j *record.Job) bool {
	isWorker := j.Spec.Type == api.ServiceJob && j.Spec.Replicas == 1 && len(j.Spec.Ports) == 0
	return isWorker || j.Spec.Type == api.BatchJob
}

// checkTakeover checks that a host of the plan's minority awards no worker or batch task that the majority can run, once the
// partition has begun.
func (s *Sim) checkTakeover(a, from *agent, k record.SlotKey) {
	cut := s.plan.minority
	if from.host.index >= cut.hosts || s.now < cut.from {
		return
	}

	j := a.core.Table.Job(k.Job)
	if j == nil || !mustRunOnce(j) || k.Job == cut.newJob {
		return
	}

	// After the repair, the host may award new work again, but still none that runs in the majority.
	if s.now < cut.until {
		s.violate("repeated", "%s accepts %s, although it is cut off", a.host.name, k)
	}
	instances := s.instances(slotName(k))
	inMajority := func(c *runtime.Container) bool { return s.byID[c.Labels.Node].index >= cut.hosts }
	if slices.ContainsFunc(instances, inMajority) && !slices.ContainsFunc(instances, a.host.runs) {
		s.violate("repeated", "%s accepts %s, which runs in the majority:%s", a.host.name, k, places(instances))
	}
}

// waitsForRemoval reports whether the slot may stay unserved, because most members are out of the healed hosts' reach for good.
func (s *Sim) waitsForRemoval(agents []*agent, j *record.Job, k record.SlotKey) bool {
	return mustRunOnce(j) && slices.ContainsFunc(agents, func(a *agent) bool {
		w := a.core.World(a.now())
		_, all := w.MembersAlive()
		return 2*len(agents) < all && w.WhyNoTakeover(j, k) != nil
	})
}
