package index

import (
	"strconv"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// StoppedFor returns the service that a deploy has stopped for step. It returns nil if there is none, or if step is no step of a pre_start.
func (x *Index) StoppedFor(step *record.Job) *record.Job {
	j := x.Jobs[step.Spec.Labels[api.LabelPreStartOf]]
	if step.Removed || j == nil || j.Removed || !j.Stopped || j.Spec.Project() != step.Spec.Project() {
		return nil
	}
	version, err := strconv.ParseUint(step.Spec.Labels[api.LabelPreStartStops], 10, 64)
	if err != nil || j.Version() > version+1 { // the deploy writes one version more; a start and a stop by a person are two
		return nil
	}
	return j
}

// AwaitsPreStart reports whether a deploy has stopped the job of that name for its pre_start.
func (x *Index) AwaitsPreStart(name string) bool {
	j := x.Jobs[name]
	if j == nil || !j.Stopped {
		return false
	}
	for _, step := range x.Jobs {
		if x.StoppedFor(step) == j {
			return true
		}
	}
	return false
}
