package sim

import (
	"fmt"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/change"
)

// Step is one thing that is done to the cluster.
type Step struct {
	At   time.Duration // since the run began
	Do   string        // what is done; see doAt and Script.steps
	Host int
	Of   string        // if not "", the step is done to the hosts with this role in Job, as "owner"
	Peer int           // the other host of a link, or -1
	Job  string        // the job that a write is about, or the name of a secret
	N    int           // replicas; a host's index for a move; the longest stall in ms for "load"
	For  time.Duration // how long a fault lasts
}

// String describes the step.
func (st Step) String() string {
	at := fmt.Sprintf("%7.3fs ", st.At.Seconds())
	switch {
	case st.Of != "":
		return at + fmt.Sprintf("%s of %s: %s %d for %s", st.Of, st.Job, st.Do, st.N, st.For)
	case st.Job != "":
		return at + fmt.Sprintf("n%d: %s %s %d", st.Host, st.Do, st.Job, st.N)
	case st.Do == "load":
		return at + fmt.Sprintf("n%d: late by up to %d ms for %s", st.Host, st.N, st.For.Round(time.Millisecond))
	case st.Do == "forget":
		return at + fmt.Sprintf("n%d: forget n%d", st.Host, st.Peer)
	case st.Peer >= 0 && st.For == 0:
		return at + fmt.Sprintf("n%d-n%d: %s for good", st.Host, st.Peer, st.Do)
	case st.Peer >= 0:
		return at + fmt.Sprintf("n%d-n%d: %s for %s", st.Host, st.Peer, st.Do, st.For.Round(time.Millisecond))
	case st.For > 0:
		return at + fmt.Sprintf("n%d: %s for %s", st.Host, st.Do, st.For.Round(time.Millisecond))
	}
	return at + fmt.Sprintf("n%d: %s", st.Host, st.Do)
}

// do executes a step at each host that it applies to.
func (s *Sim) do(st Step) {
	s.note("step", st.String())
	for _, h := range s.subjects(st) {
		st.Host = h.index
		s.doAt(h, st)
	}
}

// doAt executes a step at one host.
func (s *Sim) doAt(h *host, st Step) {
	if s.doRequest(h, st) || s.doHostFault(h, st) || s.doNetworkFault(h, st) || s.doEngineFault(h, st) {
		return
	}
	switch st.Do {
	case "killacceptor", "cutacceptor", "crashstarter", "wipeholders":
		s.triggers = append(s.triggers, st)
	case "inventory":
		s.checkExpired(st.Job)
	case "stay":
		s.stay()
	default:
		if own := s.plan.Script.steps[st.Do]; own != nil {
			own(s, h, st)
		}
	}
}

// doRequest executes st if it is a request of the operator, and reports whether it has done so.
func (s *Sim) doRequest(h *host, st Step) bool {
	switch st.Do {
	case "submit":
		s.write(h, st.String(), change.Create(specOf(st.Job, st.N, 0), api.WriteOptions{}))
	case "put":
		s.write(h, st.String(), change.Replace(specOf(st.Job, st.N, int(st.At)), api.WriteOptions{}))
	case "spoil":
		s.breakJob(h, st, crashingCommand)
	case "halt", "proceed":
		s.pauseUpdate(h, st)
	case "scale":
		s.write(h, st.String(), change.Scale(st.Job, st.N, api.WriteOptions{}))
	case "stop":
		s.write(h, st.String(), change.Stop(st.Job, api.WriteOptions{}))
	case "restart":
		s.write(h, st.String(), change.Restart(st.Job, api.WriteOptions{}))
	case "remove":
		s.write(h, st.String(), change.Remove(st.Job, api.WriteOptions{}))
	case "carry":
		s.migrateTo(h, st)
	case "move":
		s.move(h, st)
	case "removevolumes":
		s.removeVolumes(h, st.String())
	case "secret":
		s.setSecret(h, st.String(), st.Job, st.N)
	case "bury":
		s.forget()
	case "forget":
		s.forgetHost(h, s.hosts[st.Peer])
	case "drain", "resume":
		s.drain(h, st.Do == "drain")
	case "leave":
		s.leave(h)
	case "zone eu", "zone us":
		s.label(h, "zone", strings.TrimPrefix(st.Do, "zone "))
	default:
		return false
	}
	return true
}

// doHostFault executes st if it is about a machine, its disk or its clock, and reports whether it has done so.
func (s *Sim) doHostFault(h *host, st Step) bool {
	switch st.Do {
	case "crash":
		h.crash()
	case "kill":
		h.kill()
	case "boot":
		h.boot()
	case "outage": // the host is back before its network
		h.crash()
		s.after(st.For, func() {
			s.cutLinks(Step{Do: "isolate", Host: h.index, For: 6 * time.Second})
			h.boot()
		})
	case "upgrade":
		h.upgrade(st.For)
	case "reboot":
		h.reboot(st.For)
	case "wipe":
		h.wipe()
	case "copy":
		d := h.disk.copy()
		h.old = &d
	case "restore":
		h.restore()
	case "poweroff":
		for _, h := range s.hosts {
			h.crash()
			s.after(s.upTo(15*time.Second), h.boot)
		}
	case "pause":
		h.stopped = max(h.stopped, s.now+st.For)
	case "load":
		h.slowDown(time.Duration(st.N)*time.Millisecond, st.For)
	case "skew":
		h.skew = s.between(-2*time.Hour, 2*time.Hour)
		if s.retention < h.skew.Abs() { // clocks must not differ by more than tombstones are kept
			h.skew = 0
		}
	default:
		return false
	}
	return true
}

// doNetworkFault executes st if it disturbs links or gossip, and reports whether it has done so.
func (s *Sim) doNetworkFault(h *host, st Step) bool {
	switch st.Do {
	case "cut", "reset", "oneway", "deaf", "late", "isolate", "mute":
		s.cutLinks(st)
	case "lag":
		h.lags = s.now + st.For
	case "err":
		if h.agent != nil {
			h.agent.wrong[s.hosts[st.Peer].id] = s.now + st.For
		}
	case "doubt": // all others take the host for dead
		for _, o := range s.hosts {
			if o != h && o.agent != nil {
				o.agent.wrong[h.id] = s.now + st.For
			}
		}
	default:
		return false
	}
	return true
}

// doEngineFault executes st if it breaks an engine, and reports whether it has done so.
func (s *Sim) doEngineFault(h *host, st Step) bool {
	e := &h.engine
	back := func(undo func()) { s.after(st.For, func() { s.endFault(undo) }) }
	switch st.Do {
	case "slow":
		e.slow = 20 * time.Second
		back(func() { e.slow = 0 })
	case "fail":
		e.failing = true
		back(func() { e.failing = false })
	case "ail":
		e.unhealthy = true
		back(func() { e.unhealthy = false })
	case "barren":
		e.noImages = true
		back(func() { e.noImages = false })
	case "hang":
		e.hanging = true
		back(func() { e.hanging = false })
	case "down":
		e.down = true
		s.after(s.between(5*time.Second, 15*time.Second), h.changed) // a check has timed out
		back(func() { e.down = false; h.changed() })
	default:
		return false
	}
	return true
}

// endFault ends a fault, unless the chaos is over: then heal has already ended all faults.
func (s *Sim) endFault(undo func()) {
	if s.busy() {
		undo()
	}
}

// leave has the node of h leave the cluster, if at least two others stay.
func (s *Sim) leave(h *host) {
	if h.awake() && s.remaining() > 2 && h.agent.core.Departure.Leave(false) == nil {
		h.leaving = true
	}
}

// remaining counts the hosts whose nodes have not left the cluster and are not leaving it.
func (s *Sim) remaining() (n int) {
	for _, h := range s.hosts {
		if !h.left && !h.leaving {
			n++
		}
	}
	return n
}

// forgetHost has a node remove another one from the cluster, if it takes that one for dead.
func (s *Sim) forgetHost(at, gone *host) {
	a := at.agent
	if !at.awake() || a.core.Phase.CheckReady() != nil || a.members[gone.id] != nil && a.members[gone.id].Status == members.Alive {
		return
	}
	if r, err := a.core.Membership.RemovalRecord(gone.id, a.now()); err == nil && r != nil {
		a.put(nil, *r)
		s.removed[gone.id] = true
	}
}

func (s *Sim) drain(h *host, on bool) {
	if !h.awake() {
		return
	}
	change, now := core.Resume(), h.agent.now()
	if on {
		change = core.Drain(api.Draining{})
	}
	m, changed, err := h.agent.core.Membership.Amend(change, now)
	if err != nil {
		return
	}
	h.leaving = h.leaving && on // a node that resumes does not leave either
	if r, err := m.Record(now); err == nil && changed {
		h.agent.put(nil, r)
		h.draining = on
	}
}

// cutLinks cuts links, and mends them after st.For.
func (s *Sim) cutLinks(st Step) {
	how, links := silent, [][2]int{{st.Host, st.Peer}, {st.Peer, st.Host}}
	switch st.Do {
	case "oneway":
		links = links[:1]
	case "reset":
		how = resetting
	case "deaf":
		how = deaf
	case "late":
		how = slow
	case "isolate", "mute", "cutoff":
		links = nil
		for i := range s.hosts {
			if i == st.Host {
				continue
			}
			links = append(links, [2]int{st.Host, i})
			if st.Do != "cutoff" {
				links = append(links, [2]int{i, st.Host})
			}
		}
	}
	if st.Do == "mute" {
		how = deaf
	}
	for _, l := range links {
		s.cut[l] = how
		if a, b := s.hosts[l[0]].agent, s.hosts[l[1]].agent; how == resetting && a != nil && b != nil {
			a.after(0, func() { a.disconnected(b.id, b.boot) })
		}
	}
	s.after(st.For, func() {
		s.endFault(func() {
			for _, l := range links {
				delete(s.cut, l)
			}
		})
	})
}

// Counts lists words, and how often each occurred.
func Counts(words map[string]int) string {
	parts := make([]string, 0, len(words))
	for _, w := range sortedKeys(words) {
		parts = append(parts, fmt.Sprintf("%s %d", w, words[w]))
	}
	return strings.Join(parts, ", ")
}
