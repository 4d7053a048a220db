package deploys

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A Compose file does not say that a service runs only once: its program just exits. The table forgets that with the removed job, while
// a rollback may come much later. So the releases note how each service has ended.

// noteEnds notes the end of each service that no longer runs, in the last good release with its job and in those with the same version.
// It changes only good releases, since a deploy on another node may be writing the others.
func (e *Edit) noteEnds() {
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
				last[s.Job] = noted{s.SpecID, e.endOf(s)}
			}

			// A completed service stays so, even if somebody runs it again and stops it.
			n := last[s.Job]
			isNews := n.specID == s.SpecID && n.end != "" && n.end != s.End && s.End != api.ServiceCompleted
			if isNews && !e.hasMoved(r) {
				r = e.change(r)
				r.Services[i].End = n.end
			}
		}
	}
}

// endOf returns how the version s has ended. It returns "" if the job still runs, has another version, or is no longer known.
func (p *Project) endOf(s record.ReleasedService) api.ServiceEnd {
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

	if !j.Removed && !p.has(&s, tuning) { // the record of a removed job lacks its variables, so it cannot be compared
		return ""
	}
	return end
}

// hasCompleted reports whether tasks of the service j have exited by themselves with code 0, and none still runs or has failed.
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
