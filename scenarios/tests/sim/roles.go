package sim

import (
	"fmt"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// subjects returns the hosts that a step is done to: the host that it names, or those that have the role st.Of in its job now.
func (s *Sim) subjects(st Step) (out []*host) {
	if st.Of == "" {
		return []*host{s.hosts[st.Host]}
	}
	if st.Of == "owner" {
		for _, h := range s.hosts {
			for _, c := range h.engine.containers {
				if c.Labels.Job == st.Job && c.State == runtime.Running && c.Labels.Node == h.id {
					return []*host{h}
				}
			}
		}
		return nil
	}
	first := s.coordinator(st.Job)
	for _, h := range s.hosts {
		if (h == first) == (st.Of == "coordinator") && h.agent != nil {
			out = append(out, h)
		}
	}
	if st.Of == "other" && len(out) > 1 {
		out = out[:1]
	}
	return out
}

// coordinator returns the host that coordinates a job, as a node that sees all others computes it.
func (s *Sim) coordinator(job string) *host {
	nodes := map[api.NodeID]*world.Node{}
	for _, h := range s.hosts {
		if h.agent != nil && h.agent.core.Phase.CheckReady() == nil {
			nodes[h.id] = &world.Node{ID: h.id, Alive: true, State: world.StateReady}
		}
	}
	ranks := world.Ranks(job, api.FormatOne, nodes)
	if len(ranks) == 0 {
		return nil
	}
	return s.byID[ranks[0]]
}

// triggerKinds are steps that wait for an event, and then inject a fault into the node that caused it.
var triggerKinds = []string{"killacceptor", "cutacceptor", "wipeholders"}

// takeTrigger returns the trigger of that name and disarms it, if one waits.
func (s *Sim) takeTrigger(do string) (Step, bool) {
	for i, st := range s.triggers {
		if st.Do == do && s.busy() {
			s.triggers = append(s.triggers[:i:i], s.triggers[i+1:]...)
			return st, true
		}
	}
	return Step{}, false
}

// faultAfterAccept injects a fault into a node that has just answered that it accepts an award.
func (s *Sim) faultAfterAccept(a *agent) {
	if _, ok := s.takeTrigger("killacceptor"); ok {
		a.after(s.upTo(3*time.Millisecond), a.host.kill)
	}
	if st, ok := s.takeTrigger("cutacceptor"); ok {
		st.Host, st.Do = a.host.index, "cutoff"
		s.cutLinks(st)
	}
}

// faultAfterStart injects a fault into a host on which a container has just started.
func (s *Sim) faultAfterStart(h *host) {
	if _, ok := s.takeTrigger("crashstarter"); ok {
		s.after(s.upTo(3*time.Millisecond), h.crash)
	}
}

// faultAfterAck destroys disks that have a write which was just acknowledged: one fewer than the
// write needed.
func (s *Sim) faultAfterAck(on map[*host]bool, promised int) {
	if _, ok := s.takeTrigger("wipeholders"); !ok {
		return
	}
	for _, h := range s.hosts {
		promised--
		if on[h] && promised > 0 {
			s.note("step", h.name+": wipe, an ambush")
			h.wipe()
			s.after(2*time.Second, h.boot)
		}
		if !on[h] {
			promised++
		}
	}
}

// watch runs once a second. It makes the health checks, and finds slots that are unserved and drains that last for longer than the plan
// allows.
func (s *Sim) watch() {
	if s.plan.checksHealth {
		s.checkHealth()
	}
	if s.plan.deadline == 0 || s.violation != nil || s.chaosOver {
		return
	}
	overdue := s.outstanding()
	for _, what := range sortedKeys(overdue) {
		if since, ok := s.overdue[what]; !ok {
			s.overdue[what] = s.now
		} else if s.now-since > s.plan.deadline {
			rule, what, _ := strings.Cut(what, ": ")
			s.violate(rule, "%s for %s", what, (s.now - since).Round(time.Second))
		}
	}
	for what := range s.overdue {
		if !overdue[what] {
			delete(s.overdue, what)
		}
	}
}

// outstanding returns the slots that are not served and the drains that have not ended, each as "rule: what".
func (s *Sim) outstanding() map[string]bool {
	found := map[string]bool{}
	for _, name := range jobNames {
		j := s.latest(name)
		if j == nil || batch(name) || name == jobGlobal || s.full(s.healed(), j.Spec.Resources) {
			continue
		}
		for i := range j.Replicas() {
			slot := fmt.Sprintf("%s/%d/%d", name, j.Incarnation(), i)
			if instances := s.instances(slot); j.WantsSlot(i) && (len(instances) == 0 || s.plan.checksHealth && !s.works(instances)) {
				found["late: "+slot+" is not served"] = true
			}
		}
	}
	for _, h := range s.hosts {
		for _, c := range h.engine.containers {
			if h.draining && c.State == runtime.Running && c.Labels.Node == h.id { // others are of a node that the host was before
				found["undrained: "+h.name+" is in use"] = true
			}
		}
	}
	return found
}

// latest returns the last version of a job that any node knows.
func (s *Sim) latest(name string) (last *record.Job) {
	for _, h := range s.hosts {
		if h.agent == nil {
			continue
		}
		if j := h.agent.core.Table.Job(name); j != nil && (last == nil || j.Stamp.Compare(last.Stamp) > 0) {
			last = j
		}
	}
	return last
}
