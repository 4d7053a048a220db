package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// This file checks the end of a container: nothing stops without a reason, or before its successor can serve.

// ended checks what must hold whenever a container ends.
func (s *Sim) ended(h *host, c *runtime.Container) {
	s.note("ended", h.name, c.Labels.Task().String(), fmt.Sprint(c.ExitCode))
	slot := slotOf(c.Labels)
	if (batch(c.Labels.Job) || c.Labels.Job == jobFinishing) && c.ExitCode == 0 && !c.Interrupted {
		s.checkFinishesOnce(h, c)
		s.worked[slot] = true
		if !h.engine.ending[c.ID] { // a task that was told to exit is not complete
			s.completed[slot] = s.now
		}
	}
	s.checkSurvivesTableLoss(h, c)
	s.checkNotStopped(h, c)
	s.checkOriginalStays(h, c)
	s.checkAttempts(h, c)
	s.checkUnavailable(c)
	s.checkKeepsReady(h, c)
	s.checkCurrentStays(c)
	if s.plan.fetchFirst && c.ExitCode == exitStopped && !s.unwanted[c.ID] {
		s.checkFetched(c)
	}
	if s.plan.alwaysServed && len(s.instances(slot)) == 0 && !s.unwanted[c.ID] {
		s.violate("gap", "%s ended with code %d, and no other copy serves its slot", c.Labels.Task(), c.ExitCode)
	}
	if c.ExitCode != exitStopped {
		s.broke[slot] = s.now
	}
	if s.plan.startFirst && c.ExitCode == exitStopped {
		s.checkReplaced(c)
	}
}

// checkReplaced checks, when the instance c of a service was stopped, that another serves its slot if that is wanted.
func (s *Sim) checkReplaced(c *runtime.Container) {
	slot := slotOf(c.Labels)
	if batch(c.Labels.Job) || len(s.instances(slot)) > 0 || s.unwanted[c.ID] {
		return
	}
	if at, ok := s.broke[slot]; ok && s.now-at < time.Second {
		return // the next instance had proved itself, and has crashed while this one was stopping
	}
	wanted := false
	for _, o := range s.hosts { // it is a violation if all nodes that know the job want the slot
		if !o.ready() {
			continue
		}
		j := o.agent.core.Table.Job(c.Labels.Job)
		if j == nil {
			continue // it may have forgotten the job
		}
		if j.Incarnation() != c.Labels.Incarnation || !j.WantsSlot(c.Labels.Slot) {
			return
		}
		wanted = true
		if rec := o.agent.core.Table.Slot(j.Slot(c.Labels.Slot)); rec != nil && rec.StopFirst {
			return // there is no room for both
		}
		if j.Spec.MaxTasks() == 1 && len(c.Listens) == 0 {
			return // a single worker stops first
		}
	}
	if wanted {
		s.violate("gap", "%s was stopped, and no other copy serves its slot", c.Labels.Task())
	}
}

// checkKeepsReady checks, when the instance c was stopped, that its service has as many healthy tasks as its update order
// and MaxParallel promise. For a global task on a draining host, it checks that no other task is left there.
func (s *Sim) checkKeepsReady(h *host, c *runtime.Container) {
	if !s.plan.keepsReady || c.ExitCode != exitStopped || batch(c.Labels.Job) {
		return
	}
	if c.Labels.Job == jobGlobal {
		isRunning := func(other *runtime.Container) bool { return other.State == runtime.Running }
		if h.draining && slices.ContainsFunc(h.engine.containers, isRunning) {
			s.violate("order", "%s was stopped before the other tasks of %s", c.Labels.Task(), h.name)
		}
		return
	}

	job := s.latest(c.Labels.Job)
	want := job.Spec.Replicas
	if job.Spec.StopFirst() {
		want -= job.Spec.Parallelism()
	}

	ready := 0
	for slot := range job.Spec.Replicas {
		labels := c.Labels
		labels.Slot = slot
		if s.works(s.instances(slotOf(labels))) {
			ready++
		}
	}
	if ready < want {
		s.violate("unready", "%s was stopped, and now %d tasks are ready, want at least %d", c.Labels.Task(), ready, want)
	}
}

// checkFetched checks, when the instance c was stopped, that some node has the image of its job's current version.
func (s *Sim) checkFetched(c *runtime.Container) {
	for _, h := range s.hosts {
		if h.agent == nil {
			continue
		}
		if j := h.agent.core.Table.Job(c.Labels.Job); j == nil || h.engine.fetched[j.Hash] {
			return
		}
	}
	s.violate("starved", "%s was stopped before any node had the next image", c.Labels.Task())
}

// stay notes where each slot runs that has one instance. From then on, it must not move, unless a late bid has put it beside another
// replica.
func (s *Sim) stay() {
	s.stays = map[string]api.NodeID{}
	for _, h := range s.hosts {
		for _, c := range h.engine.containers {
			if slot := slotOf(c.Labels); len(s.instances(slot)) == 1 && c.State == runtime.Running && !s.maySpread(h, c.Labels.Job) {
				s.stays[slot] = c.Labels.Node
			}
		}
	}
}

// maySpread reports whether the host runs several tasks of the job, while another host runs none.
func (s *Sim) maySpread(h *host, job string) bool {
	return h.tasksOf(job) > 1 && slices.ContainsFunc(s.hosts, func(other *host) bool { return other.tasksOf(job) == 0 })
}

// sharesWithSpare reports whether a spare may have put a second task of the job on the node, so that either may move away.
func (s *Sim) sharesWithSpare(node api.NodeID, job string) bool {
	return s.sparedJobs[job] && s.byID[node].tasksOf(job) > 1
}

// tasksOf counts the running containers of the job.
func (h *host) tasksOf(job string) (count int) {
	for _, c := range h.engine.containers {
		if c.Labels.Job == job && c.State == runtime.Running {
			count++
		}
	}
	return count
}
