package preview

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/peer/core/warnings"
)

// WarnOfSharedData warns if a change makes the tasks of a job write to the same data. It needs no request, so the warning
// also appears for a change that has no dry run.
func WarnOfSharedData(report output.Reporter, old, next api.Job) {
	Warn(report, warnings.OfReplicas(old, next))
}

// WarnOfSecondWriters prints those of the node's warnings about a job that name the writers of other jobs.
func WarnOfSecondWriters(report output.Reporter, job api.Job, all []api.Warning) {
	ofReplicas := warnings.OfReplicas(api.Job{}, job) // see WarnOfSharedData
	Warn(report, slices.DeleteFunc(slices.Clone(all), func(warning api.Warning) bool {
		return warning.Code != api.WarnSecondWriter || warning.Detail == "" || slices.Contains(ofReplicas, warning)
	}))
}

// Warn prints each warning with its hint.
func Warn(report output.Reporter, all []api.Warning) {
	for _, warning := range all {
		report.Warnf("%s (%s)", warning.Detail, warning.Hint)
	}
}
