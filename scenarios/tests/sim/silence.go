package sim

import (
	"strconv"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// The simulated detector of silence lies, since no promise may depend on it. Besides finding hosts that it has not heard, each agent takes
// each other node for silent in one of ten periods while the chaos lasts, without any cause.
//
// Spares are second instances, so the promises against those do not hold for a slot that has had one. To keep testing these promises, only
// runs with an odd seed have the detector.

const (
	silentAfter = 1500 * time.Millisecond
	liePeriod   = 2 * time.Second
	lieOneIn    = 10
)

// routeTo returns the route to a node, with the opinion of the detector.
func (a *agent) routeTo(id api.NodeID) members.Route {
	s, l := a.sim, a.link(id)
	route := l.route
	route.Halted = a.findsHalted(id)
	route.Stopped = l.stoppedBoot != "" && l.stoppedBoot == a.members[id].Boot
	if route != (members.Route{}) || !s.detectsSilence() {
		return route
	}

	switch {
	case s.now-l.seen >= silentAfter:
		route.SilentSince = a.now().Add(l.seen + silentAfter - s.now)
	case l.cutAt > 0 && s.now-l.cutAt >= silentAfter:
		route.SilentSince = a.now().Add(l.cutAt + silentAfter - s.now)
	case s.busy() && a.liesAbout(id, s.now):
		route.SilentSince = a.now().Add(s.now.Truncate(liePeriod) - s.now)
	default:
		return route
	}

	route.Witnesses = l.witnesses
	return route
}

func (s *Sim) detectsSilence() bool { return s.plan.Seed%2 == 1 || s.plan.hasty }

// liesAbout reports whether the agent's detector takes a node for silent without cause at a time during the chaos. The lies come from a
// hash, so that they change no other draw of the run.
func (a *agent) liesAbout(id api.NodeID, at time.Duration) bool {
	period := int(at / liePeriod)
	return a.sim.detectsSilence() && !a.sim.plan.noLies && world.Rendezvous(a.boot+strconv.Itoa(period), id)%lieOneIn == 0
}

// noteSpare checks the record with which a has accepted a slot, if that is for a spare.
func (s *Sim) noteSpare(a *agent, r gossip.Record) {
	attempt, err := record.DecodeAssignment(r)
	if err != nil || !attempt.AuctionKind.IsSpare() {
		return
	}

	k := attempt.Key
	s.spared[slotOf(runtime.Labels{Job: k.Job, Incarnation: k.Incarnation, Slot: k.Slot})] = true
	s.sparedJobs[k.Job] = true

	spec := a.core.Table.Job(k.Job).Spec
	hasData := len(spec.Volumes) > 0 || k.Job == jobAnonymous
	if hasData || spec.Type != api.ServiceJob || spec.StopFirst() || spec.Frozen() || spec.FailoverAfter > 0 {
		s.violate("spare", "%s accepts a spare for %s, which has to wait for the verdict", a.host.name, k)
	}
}
