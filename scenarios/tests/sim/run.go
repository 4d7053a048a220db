package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/gossip/members"
)

const (
	operatorTime = 25 * time.Second // how long the operator's clean-up after the chaos may take
	lastingTime  = 75 * time.Second // how much longer nodes need to treat what is still broken as lasting
	settleTime   = 4 * time.Minute  // within which the cluster must settle after the chaos
	quietTime    = 20 * time.Second // for which nothing may happen once it has settled
	pendingMost  = 15               // the most auctions in quietTime for slots that wait for room
)

// Result is how a run ended.
type Result struct {
	Plan      Plan
	Violation *Violation // nil: every promise was kept
	Events    int
	Starts    int
	Auctions  int
	Acked     int
	Settled   time.Duration // how long after the chaos the cluster settled
	Trace     uint64        // a hash of all events

	foundByStep bool // a scripted step has found the violation
}

// Run executes a plan. If tell is not nil, it is called with a line for everything that happens.
func Run(p Plan, tell func(line string)) Result {
	s := newSim(p)
	s.tell = tell
	r := Result{Plan: p}
	for _, st := range p.Steps {
		s.after(st.At, func() {
			s.do(st)
			if !s.fine() && p.isScripted(st) {
				r.foundByStep = true
			}
		})
	}
	if s.runUntil(chaosEnds+p.overtime, s.fine) {
		s.heal()
		s.stayBroken(s.plan.Rest)
		r.Settled = s.settle()
	}
	for _, h := range s.hosts {
		h.kill()
	}
	r.Violation = s.violation
	r.Events = s.done
	r.Starts = s.starts
	r.Auctions = s.auctions
	r.Acked = len(s.acked)
	r.Trace = s.trace
	return r
}

func (s *Sim) fine() bool { return s.violation == nil }

// heal ends the chaos. It mends all hosts, or only those in Plan.Core while the rest stays cut off. It also mends all if no host in
// Plan.Core has any records, since those would wait for the rest, or if Plan.Core is a single host among half-broken ones.
func (s *Sim) heal() {
	core := s.plan.Core
	left := 0
	know := 0
	for _, i := range core {
		if h := s.hosts[i]; !h.left && !h.leaving {
			left++
			know += min(1, len(h.disk.records))
		}
	}
	if know == 0 || left == 1 && len(s.plan.Rest) > 0 {
		core, s.plan.Rest = nil, nil
	}
	s.note("heal", fmt.Sprint(core))
	s.chaosOver = true
	in := func(i int) bool { return core == nil || slices.Contains(core, i) }
	clear(s.cut)
	for i, h := range s.hosts {
		h.engine.slow = 0
		h.engine.failing = false
		h.engine.hanging = false
		h.engine.down = false
		h.engine.noImages = false
		h.engine.unhealthy = false
		h.changed()
		h.outside = !in(i)
		if h.outside {
			for j := range s.hosts {
				if j != i {
					s.cut[[2]int{i, j}], s.cut[[2]int{j, i}] = silent, silent
				}
			}
			continue
		}
		h.skew = min(max(h.skew, -time.Minute/2), time.Minute/2)
		s.after(s.upTo(3*time.Second), h.boot)
	}
	s.after(15*time.Second, func() { // the operator cleans up
		for _, h := range s.hosts {
			s.drain(h, false)
		}
		s.forget()
	})
}

// forget has a node remove the nodes that wiped hosts used to be.
func (s *Sim) forget() {
	left := false
	for _, id := range s.retired {
		if s.removed[id] {
			continue
		}
		left = true
		for _, h := range s.hosts {
			if h.outside || !h.ready() {
				continue
			}
			if m := h.agent.members[id]; m != nil && m.Status == members.Alive {
				continue
			}
			if r, err := h.agent.core.Membership.RemovalRecord(id, h.agent.now()); err == nil && r != nil {
				h.agent.put(nil, *r)
				s.removed[id] = true
				break
			}
		}
	}
	if left {
		s.after(10*time.Second, s.forget)
	}
}
