package deploy

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

// recreates reports whether the tasks of s are replaced even if its job has not changed. It spares batch jobs, of which that would begin a
// run. As with docker compose, --force-recreate spares the services that are deployed only since the named ones depend on them.
func (d *command) recreates(s compose.Service) bool {
	_, exists := d.jobs[s.Job.Name]
	named := len(d.source.Services) == 0 || slices.Contains(d.source.Services, s.Name)
	return exists && s.Job.Type != api.BatchJob && (d.recreate && named || d.changesSharedVolumes(s.Job))
}

// changesSharedVolumes reports whether the plan may give other anonymous volumes to a job in the volumes_from of job. A running container
// would not see them.
func (d *command) changesSharedVolumes(job api.Job) bool {
	return slices.ContainsFunc(d.plan.Services, func(source compose.Service) bool {
		if !slices.ContainsFunc(job.VolumesFrom(), func(from api.VolumeSource) bool { return from.Job == source.Job.Name }) {
			return false
		}

		old := d.jobs[source.Job.Name]
		sameMounts := slices.EqualFunc(old.AnonymousVolumes(), source.Job.AnonymousVolumes(), func(a, b api.Volume) bool {
			return a.Source == b.Source
		})
		return !sameMounts || old.Image != source.Job.Image
	})
}

// asReplaced returns the slots of a dry run, with each task replaced that it would keep.
func (d *command) asReplaced(slots []api.PlanSlot) []api.PlanSlot {
	why := "--force-recreate"
	if !d.recreate {
		why = "a service in its volumes_from has changed"
	}

	slots = slices.Clone(slots)
	for i := range slots {
		if slot := &slots[i]; slot.Action == "keep" {
			slot.Action, slot.Reason = "move", why
		}
	}
	return slots
}
