package sim

import (
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// jobStopFirst is a job whose tasks stop before the next ones start.
const jobStopFirst = "brief"

// crashingCommand is the command of tasks that crash soon after they start.
var crashingCommand = []string{"crash"}

// breakJob changes a job so that its tasks crash, or listen on the wrong port.
func (s *Sim) breakJob(h *host, st Step, command []string) {
	if !h.awake() {
		return
	}
	if j := h.agent.core.Table.Job(st.Job); j != nil && !j.Removed {
		spec := specOf(st.Job, j.Spec.Replicas, int(st.At))
		spec.Command = command
		s.write(h, st.String(), change.Replace(spec, api.WriteOptions{}))
	}
}

// repairJob gives a job whose tasks crash another version.
func (s *Sim) repairJob(h *host, st Step) {
	if !h.awake() {
		return
	}
	j := h.agent.core.Table.Job(st.Job)
	if j != nil && !j.Removed && (slices.Equal(j.Spec.Command, crashingCommand) || j.Spec.Update.Paused) {
		s.write(h, st.String(), change.Replace(specOf(st.Job, j.Spec.Replicas, int(st.At)), api.WriteOptions{}))
	}
}

// pauseUpdate pauses the update of a job, or lets it go on.
func (s *Sim) pauseUpdate(h *host, st Step) {
	if !h.awake() {
		return
	}
	if j := h.agent.core.Table.Job(st.Job); j != nil && !j.Removed && j.Spec.Type != api.BatchJob {
		spec := j.Spec.Spec()
		spec.Update.Paused = st.Do == "halt"
		s.write(h, st.String(), change.Replace(spec, api.WriteOptions{KeepDigest: true}))
	}
}

// checkUnavailable checks, when the instance c was stopped, that at most one slot is without an instance.
func (s *Sim) checkUnavailable(c *runtime.Container) {
	if !s.plan.oneUnavailable || c.ExitCode != exitStopped {
		return
	}
	var missing []string
	for _, slot := range sortedKeys(s.ran) {
		if len(s.instances(slot)) == 0 {
			missing = append(missing, slot)
		}
	}
	if len(missing) > 1 {
		s.violate("pace", "%s was stopped, and now nothing serves %q", c.Labels.Task(), missing)
	}
}

// lostUserWrite names a job that is not as a user has written it last, or that still has a version that crashes.
func (s *Sim) lostUserWrite(t *gossip.Table) string {
	for _, key := range sortedKeys(s.wrote) {
		r, ok := t.Get(key)
		if !ok || r.Removed || !strings.HasPrefix(key, record.JobPrefix) {
			continue
		}
		if s.plan.userWins && r.Stamp != s.wrote[key] {
			return "overruled: " + r.String() + " is not what a person wrote last"
		}
		if j, err := record.DecodeJob(r, time.LoadLocation); err == nil &&
			(slices.Equal(j.Spec.Command, crashingCommand) || slices.Equal(j.Spec.Command, misdirected)) {
			return "spoiled: " + r.String() + " still has a version that does not work"
		}
	}
	return ""
}

// checkCurrentStays checks that an instance which was stopped did not run the version that its job wants.
func (s *Sim) checkCurrentStays(c *runtime.Container) {
	if !s.plan.currentStays || c.ExitCode != exitStopped || s.unwanted[c.ID] || s.spared[slotOf(c.Labels)] {
		return
	}
	for _, h := range s.hosts {
		if j := h.agent.core.Table.Job(c.Labels.Job); j == nil || j.Hash != c.Labels.TemplateHash {
			return
		}
	}
	s.violate("needless", "%s was stopped, although it ran as its job wants it", c.Labels.Task())
}
