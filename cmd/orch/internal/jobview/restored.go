package jobview

import (
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// warnOfRestoredVolumes warns of the jobs that have started without an anonymous volume of theirs that a user has restored. It returns
// all volumes but the new ones at those paths, whose names the user must not be advised to keep. The advice takes a path and a volume.
func warnOfRestoredVolumes(report output.Reporter, all []api.VolumeCopy, advice string, jobs []api.Job) []api.VolumeCopy {
	others := slices.Clone(all)
	for _, restored := range all {
		lacksIt := func(job api.Job) bool { return job.Name == restored.FormerJob && !job.MountsAt(restored.FormerPath) }
		if len(restored.Jobs) > 0 || !slices.ContainsFunc(jobs, lacksIt) {
			continue
		}

		path := output.Clean(restored.FormerPath)
		report.Warnf("%s has started without the data at %s that was restored as volume %s. To use that data, %s",
			restored.FormerJob, path, restored.Name, fmt.Sprintf(advice, path, restored.Name))
		others = slices.DeleteFunc(others, func(v api.VolumeCopy) bool {
			return v.Path == restored.FormerPath && slices.Contains(v.Jobs, restored.FormerJob)
		})
	}
	return others
}
