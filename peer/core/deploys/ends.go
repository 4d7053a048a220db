package deploys

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A Compose file does not declare that a service runs only once: its program just exits. The table forgets the exit when the job is
// removed, but a rollback may come much later. Releases therefore record whether each service completed or was stopped.

// recordFinalStates records for each service that no longer runs whether it completed or was stopped. The result goes into the latest
// successful release that contains the job, and into earlier ones with the same spec. Only successful releases are changed, because a
// deploy on another node may be writing the others.
func (e *Edit) recordFinalStates() {
	type noted struct {
		specID string
		end    api.ServiceEnd
	}
	last := map[string]noted{} // by job

	for _, r := range slices.Backward(e.releases) {
		if r.Outcome != api.DeploySucceeded {
			continue
		}
		for i, s := range r.Services {
			if _, seen := last[s.Job]; !seen {
				last[s.Job] = noted{s.SpecID, e.finalStateOf(s)}
			}

			// A completed service stays so, even if somebody runs it again and stops it.
			n := last[s.Job]
			isNews := n.specID == s.SpecID && n.end != "" && n.end != s.End && s.End != api.ServiceCompleted
			if isNews && !e.wasRenumbered(r) {
				r = e.change(r)
				r.Services[i].End = n.end
			}
		}
	}
}

// finalStateOf returns whether a released service has completed or was stopped. It returns "" if the job is still running, has a different
// spec, is a batch job, or is no longer known.
func (p *Project) finalStateOf(s record.ReleasedService) api.ServiceEnd {
	j := p.w.Index.Jobs[s.Job]
	if j == nil || j.Spec.Project() != p.Name || j.Lifecycle().Batch {
		return ""
	}

	var end api.ServiceEnd
	switch {
	case p.hasCompleted(j):
		end = api.ServiceCompleted
	case j.Removed || j.Stopped:
		end = api.ServiceStopped
	default:
		return ""
	}

	if !j.Removed && !p.matchesRelease(&s, tuning) { // the record of a removed job lacks its variables, so it cannot be compared
		return ""
	}
	return end
}

// hasCompleted reports whether a service has finished by itself: at least one task exited with code 0, and none is running or has failed.
func (p *Project) hasCompleted(j *record.Job) (completed bool) {
	for k, a := range p.w.Index.Slots[j.Spec.Name] {
		if k.Incarnation != j.Incarnation() {
			continue
		}
		if a.State != api.Stopped {
			return false
		}
		completed = completed || a.IsOver(j)
	}
	return completed
}
