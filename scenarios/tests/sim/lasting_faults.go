package sim

import (
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// This file has faults that last beyond the chaos, while the hosts in Plan.Core are healed. That is easy for a cluster if all nodes
// take a broken one for dead. It is harder if gossip takes the broken node for alive, or if only some nodes reach it.

// lastingFaults are the ways in which a host outside Plan.Core stays broken. A word that is listed twice is drawn twice as often. The
// words whole, oneway, reset, deaf and late are about its links to some of the healed hosts.
var lastingFaults = strings.Fields("silent whole whole oneway oneway reset reset deaf late hang down")

// leaveBroken draws how each host outside Plan.Core stays broken: cut off, or with links to only some of the healed hosts, or in one
// direction only, or with an engine that does not answer.
func (p *Plan) leaveBroken(rng *rand.Rand) {
	hangs := false
	for i := range p.Nodes {
		ill := lastingFaults[rng.IntN(len(lastingFaults))]
		// Several hanging engines would delay tasks for too long, so at most one hangs.
		if ill == "silent" || slices.Contains(p.Core, i) || ill == "hang" && hangs {
			continue
		}
		hangs = hangs || ill == "hang"
		if ill == "hang" || ill == "down" {
			for _, c := range p.Core {
				p.Rest = append(p.Rest, Step{At: chaosEnds, Do: "whole", Host: i, Peer: c})
			}
			p.Rest = append(p.Rest, Step{At: chaosEnds, Do: ill, Host: i, Peer: -1})
			continue
		}
		hurt := 1 + rng.IntN(len(p.Core))
		reached := ill != "whole" && rng.IntN(2) == 0 // the other links work
		for n, at := range rng.Perm(len(p.Core)) {
			st := Step{At: chaosEnds, Do: ill, Host: i, Peer: p.Core[at]}
			switch {
			case n >= hurt && !reached:
				continue
			case n >= hurt:
				st.Do = "whole"
			case rng.IntN(2) == 0:
				st.Host, st.Peer = st.Peer, st.Host
			}
			p.Rest = append(p.Rest, st)
		}
	}
	if len(p.Rest) == 0 {
		return
	}
	for at := chaosEnds + time.Second; at < chaosEnds+20*time.Second; at += time.Duration(rng.Int64N(int64(8 * time.Second))) {
		st := p.write(rng, at, writes[rng.IntN(len(writes))])
		if at < chaosEnds+12*time.Second && rng.IntN(3) == 0 { // heal ends all drains after 15 s
			st = Step{At: at, Do: "drain", Peer: -1}
		}
		st.Host = p.Core[rng.IntN(len(p.Core))]
		p.Rest = append(p.Rest, st)
	}
}

// stayBroken applies the lasting faults in rest, and schedules the steps in it that come later.
func (s *Sim) stayBroken(rest []Step) {
	for _, st := range rest {
		if st.At > s.now {
			s.after(st.At-s.now, func() { s.do(st) })
			continue
		}
		if st.Peer >= 0 {
			delete(s.cut, [2]int{st.Host, st.Peer})
			delete(s.cut, [2]int{st.Peer, st.Host})
		}
		s.do(st)
		for _, i := range []int{st.Host, st.Peer} {
			if i >= 0 {
				s.after(s.upTo(3*time.Second), s.hosts[i].boot)
			}
		}
	}
}

// halfBroken reports whether a node stays broken although gossip takes it for alive.
func (s *Sim) halfBroken(agents []*agent, id api.NodeID) bool {
	h := s.byID[id]
	return h != nil && h.outside && len(agents) > 0 && agents[0].holdsAlive(id)
}

// hasStrandedWorker reports whether the update of a single worker waits for a half-broken node to stop it.
func (s *Sim) hasStrandedWorker() bool {
	agents := s.healed()
	if len(agents) == 0 {
		return false
	}

	table := agents[0].core.Table
	return slices.ContainsFunc(jobNames, func(name string) bool {
		job := table.Job(name)
		if job == nil {
			return false
		}
		rec := table.Slot(job.Slot(0))
		return rec != nil && rec.Hash != job.Hash && world.RunsAlone(&job.Spec, rec) && s.halfBroken(agents, rec.Owner())
	})
}

// inProgress reports whether a slot will soon be tried again, or whether a node that the healed nodes can reach still has to report on
// an attempt.
func (s *Sim) inProgress(agents []*agent, rec *record.Assignment) bool {
	switch {
	case rec == nil || rec.State == api.Running:
		return false
	case !rec.State.Live():
		return rec.State == api.Failed
	}
	h := s.byID[rec.Owner()]
	return h != nil && h.agent != nil && slices.ContainsFunc(agents, func(a *agent) bool { return a.synced(h.id) && h.agent.synced(a.id) })
}

// halfBrokenInReach returns the agents of half-broken nodes that work and that the healed nodes can reach. They get all
// records, so their tasks are checked against the table as well.
func (s *Sim) halfBrokenInReach(agents []*agent) (out []*agent) {
	for _, h := range s.hosts {
		if !h.ready() || !s.halfBroken(agents, h.id) || h.engine.hanging || h.engine.down {
			continue
		}
		if slices.ContainsFunc(agents, func(a *agent) bool { return a.synced(h.id) && h.agent.synced(a.id) }) {
			out = append(out, h.agent)
		}
	}
	return out
}
