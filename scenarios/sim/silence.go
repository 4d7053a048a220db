package sim

import (
	"strconv"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// The simulated detector of silence lies, since no promise may depend on it. Besides finding hosts that it has not heard, each agent takes
// each other node for silent in one of ten periods while the chaos lasts, without any cause.

const (
	silentAfter = 1500 * time.Millisecond
	liePeriod   = 2 * time.Second
	lieOneIn    = 10
)

// routeTo returns the route to a node, with the opinion of the detector.
func (a *agent) routeTo(id api.NodeID) members.Route {
	s, l := a.sim, a.link(id)
	route := l.route
	if route != (members.Route{}) {
		return route
	}

	// The lies come from a hash, so that they change no other draw of the run.
	period := s.now / liePeriod
	lies := s.busy() && world.Rendezvous(a.boot+strconv.Itoa(int(period)), id)%lieOneIn == 0
	switch {
	case s.now-l.seen >= silentAfter:
		route.SilentSince = a.now().Add(l.seen + silentAfter - s.now)
	case lies:
		route.SilentSince = a.now().Add(period*liePeriod - s.now)
	}
	return route
}
