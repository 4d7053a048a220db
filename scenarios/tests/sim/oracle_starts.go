package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/runtime"
)

// This file checks the start of a container: its attempt, its data, and the other instances of its slot.

// started checks what must hold whenever a container starts.
func (s *Sim) started(h *host, c *runtime.Container) {
	h.counts(&s.starts, 1)
	s.startsOf[c.Labels.Job]++
	s.note("start", h.name, c.Labels.Task().String())
	var used api.Resources
	for _, o := range h.engine.containers {
		if o.State == runtime.Running && o.Labels.Node == c.Labels.Node {
			used = used.Add(o.Labels.Resources)
		}
	}
	if !used.Fits(h.room) {
		s.violate("overcommit", "%s starts %s, and then uses %v of %v", h.name, c.Labels.Task(), used, h.room)
	}
	if why := s.crowded(jobOnePerNode); s.plan.constraintsHold && why != "" {
		s.violate("crowded", "%s", why)
	}
	if why := together(h, jobLeft, jobRight); why != "" {
		s.violate("together", "%s", why)
	}
	s.checkGlobalNode(h, c.Labels)
	s.checkNoRerun(h, c)
	s.checkRun(h, c)
	s.checkAttempt(h, c)
	s.checkStorage(h, c)
	slot := slotOf(c.Labels)
	instances := s.instances(slot)
	if (s.plan.batchOnce && batch(c.Labels.Job) || s.plan.oneInstance && !s.spared[slot]) && len(instances) > 1 {
		s.violate("twice", "%s runs more than once:%s", c.Labels.Task(), places(instances))
	}
	if at, ok := s.completed[slot]; ok && s.plan.batchOnce && s.now-at > 5*time.Second {
		s.violate("rerun", "%s starts %s, which had completed", h.name, c.Labels.Task())
	}
}

// checkAttempt checks a container that starts against the earlier attempts of its slot, and notes it as the last.
func (s *Sim) checkAttempt(h *host, c *runtime.Container) {
	slot := slotOf(c.Labels)
	key := string(c.Labels.Node) + " " + slot
	if c.Labels.Epoch < s.last[key] && !h.revives(c.Labels) && !h.reusesSince(c, s.last[key]) {
		s.violate("epoch", "%s starts %s after epoch %d", h.name, c.Labels.Task(), s.last[key])
	}
	s.last[key] = max(s.last[key], c.Labels.Epoch)
	if at, ok := s.stays[slot]; ok && at != c.Labels.Node && !s.spared[slot] && !s.sharesWithSpare(at, c.Labels.Job) {
		s.violate("moved", "%s starts %s, which had no reason to move", h.name, c.Labels.Task())
	}
	notes := 3 // of an award; it is forgotten only with as many disks
	if s.plan.Nodes == 3 {
		notes = 2
	}
	if was := s.ran[slot]; c.Labels.Job == "once" && was != "" && s.destroyed < notes && !s.rewound {
		s.violate("again", "%s starts %s, whose slot may run only once and ran as %s", h.name, c.Labels.Task(), was)
	}
	if was := s.ran[slot]; s.allowsOneAttempt() && was != "" && !s.spared[slot] {
		s.violate("restless", "%s starts %s, whose slot has already run as %s", h.name, c.Labels.Task(), was)
	}
	s.ran[slot] = c.Labels.Task().String() + " on " + h.name
}

// checkStorage checks the data of a container that starts, if its job has any.
func (s *Sim) checkStorage(h *host, c *runtime.Container) {
	if s.plan.dataStay && (c.Labels.Job == "data" || c.Labels.Job == jobAnonymous) {
		s.checkData(h, c)
	}
	if s.plan.dataStay && (c.Labels.Job == "vault" || c.Labels.Job == "annex" || c.Labels.Job == jobReplicated) {
		s.checkVolumes(h, c, s.mounts[c.ID])
		s.checkAlone(c)
	}
	if c.Labels.Job == jobFailover {
		s.checkFailoverStart(h, c)
	}
	s.checkDisk(h, c)
	if c.Labels.Job == jobNAS {
		s.checkOneWriter(c)
	}
}

// checkData checks that a task with data starts where its data is, and alone.
func (s *Sim) checkData(h *host, c *runtime.Container) {
	slot := c.Labels.Task().Slot()
	if at, ok := s.dataNodes[slot]; ok && at != c.Labels.Node {
		s.violate("strayed", "%s starts %s, whose data is on another node", h.name, c.Labels.Task())
	}
	s.dataNodes[slot] = c.Labels.Node
	s.checkAlone(c)
}

// checkAlone checks that no other instance of c's slot runs, since both would write to its data.
func (s *Sim) checkAlone(c *runtime.Container) {
	for _, o := range s.hosts {
		for _, other := range o.engine.containers {
			if runsBeside(other, c) {
				s.violate("twice", "%s writes to the data of %s, which still runs", c.Labels.Task(), other.Labels.Task())
			}
		}
	}
}

// runsBeside reports whether other is another running instance of the task of c, in any incarnation of its job.
func runsBeside(other, c *runtime.Container) bool {
	sameTask := other.Labels.Job == c.Labels.Job && other.Labels.Slot == c.Labels.Slot
	return sameTask && other != c && other.State == runtime.Running
}

// unreachable reports whether h cannot reach the node of the instance c, although that node neither gives up its tasks nor was removed
// from the cluster. So the instance may still serve its slot.
func (s *Sim) unreachable(h *host, c *runtime.Container) bool {
	o := s.byID[c.Labels.Node]
	leaving := o != nil && (o.left || o.leaving || o.draining) // its tasks have to move
	if c.Labels.Node == h.id || s.removed[c.Labels.Node] || leaving {
		return false
	}
	return o != nil && (o.agent == nil || h.agent == nil || !s.reaches(h, o))
}

// heard notes which attempts a host learns of, and checks those that it accepts itself.
func (s *Sim) heard(a *agent, news []gossip.Record) {
	for _, r := range news {
		if !strings.HasPrefix(r.Key, "a/") {
			continue
		}
		s.noteFinishing(a, r)
		of := attemptIn(r)
		if s.knows[of] == nil {
			s.knows[of] = map[*host]bool{}
		}
		if r.Stamp.Mid == string(a.id) && !s.knows[of][a.host] {
			s.checkFrozen(a.host, r)
		}
		s.knows[of][a.host] = true
	}
}

// checkFrozen checks what must hold when a host accepts a slot of the job "freeze": no instance of it runs on a node that the host
// takes for dead. The host may not know of three kinds of instances: one that only its own node has heard of; one whose attempt has a
// smaller stamp than a later one, since the table keeps only one record; and one that was replaced a moment ago, as in an update.
func (s *Sim) checkFrozen(h *host, r gossip.Record) {
	slot := strings.TrimPrefix(r.Key, "a/")
	if !strings.HasPrefix(slot, "freeze/") {
		return
	}
	for _, o := range s.instances(slot) {
		knows := s.knows[attempt(o.Labels)]
		of := gossip.Stamp{Major: o.Labels.Epoch, Mid: string(o.Labels.Node)}
		if of.Compare(s.newest[slot]) < 0 || h.agent == nil || h.agent.holdsAlive(o.Labels.Node) {
			continue
		}
		couldTell := func(who *host) bool {
			witness := knows[who] && who.id != o.Labels.Node && who.agent != nil
			return witness && (who == h || s.reaches(h, who))
		}
		if s.unreachable(h, o) && slices.ContainsFunc(s.hosts, couldTell) {
			s.violate("twice", "%s accepts %s, which runs on a node that it cannot reach:%s", h.name, slot, places(s.instances(slot)))
		}
	}
	if of := (gossip.Stamp{Major: r.Stamp.Major, Mid: r.Stamp.Mid}); of.Compare(s.newest[slot]) > 0 {
		s.newest[slot] = of
	}
}

func places(instances []*runtime.Container) string {
	var out strings.Builder
	for _, c := range instances {
		fmt.Fprintf(&out, " %s as %s", c.ID, c.Labels.Task())
	}
	return out.String()
}
