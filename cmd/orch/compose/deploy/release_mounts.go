package deploy

import (
	"context"
	"maps"
	"reflect"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/runtime"
)

// This file finds the changes of a deploy that a rollback does not undo, because it keeps the
// current data mounts.

// A ReplacedMount is data that a service mounted before a deploy.
type ReplacedMount struct {
	Service string
	Source  string // the name of the volume, or the host path
	Path    string // in the container
}

// findReplacedMounts lists the data that the applied plan has unmounted, and that a rollback would
// not mount again.
func (rl *releaseLog) findReplacedMounts(ctx context.Context, c console.Client) (replaced []ReplacedMount) {
	earlier := rl.jobsBeforeRelease(ctx, c)
	changed := filter(rl.releasedServices(), func(s compose.Service) bool {
		old, existed := earlier[s.Job.Name]
		return existed && !reflect.DeepEqual(old.Spec().Volumes, s.Job.Spec().Volumes)
	})
	if len(changed) == 0 {
		return nil
	}

	volumes, err := c.Volumes(ctx)
	if err != nil {
		rl.report.Warnf("cannot determine whether a rollback would restore all mounts: %v", err)
	}

	for _, s := range changed {
		old := earlier[s.Job.Name]
		rolledBack := withStorageOf(s.Job, old, s.Job.ImageData(nil, volumes), nil)

		for _, mount := range old.Volumes {
			holdsData := isDataMount(old, mount) || old.IsAnonymous(mount)
			if holdsData && pathOf(mountAt(rolledBack, mount.Target)) != pathOf(mount) {
				replaced = append(replaced, ReplacedMount{Service: s.Name, Source: pathOf(mount), Path: mount.Target})
			}
		}

		// A new mount can also hide the volume that the task had for a VOLUME of its image.
		for _, mount := range rolledBack.Volumes {
			keepsVolume := runtime.IsTaskVolumeName(mount.Source, old.Name, 0)
			if hasMountAt(old, mount.Target) || !isDataMount(rolledBack, mount) || keepsVolume {
				continue
			}
			if hidden := newestVolumeAt(volumes, old.Name, mount.Target); hidden != "" {
				replaced = append(replaced, ReplacedMount{Service: s.Name, Source: hidden, Path: mount.Target})
			}
		}
	}
	return replaced
}

// releasedServices returns the services that the operation leaves in their new versions. A promotion
// plans only those with canaries, although its release may have changed others.
func (rl *releaseLog) releasedServices() (services []compose.Service) {
	if rl.plan.purpose != toPromote {
		return rl.plan.Services
	}

	for _, s := range rl.history[0].Services {
		if job, exists := rl.plan.stored[s.Service.Job]; exists {
			services = append(services, compose.Service{Name: s.Service.Name, Job: job})
		}
	}
	return services
}

// jobsBeforeRelease returns the jobs whose mounts an undo should restore, by name. The stored jobs
// do not suffice, because an earlier run of the deploy may have changed them already.
func (rl *releaseLog) jobsBeforeRelease(ctx context.Context, c console.Client) map[string]api.Job {
	target := defaultRollbackTarget(rl.history)
	changesMounts := func(s api.ReleasedService) bool { return slices.Contains(s.Changed, "volumes") }
	changedSince := slices.ContainsFunc(rl.history, func(release api.ProjectRelease) bool {
		return release.Number > target && slices.ContainsFunc(release.Services, changesMounts)
	})
	if target == 0 || !changedSince {
		return rl.plan.stored
	}

	releases, err := Releases(ctx, c, rl.plan.Project, api.ReleaseQuery{Number: target})
	if err != nil {
		rl.report.Warnf("cannot determine the mounts of release %d: %v", target, err)
	}

	jobs := map[string]api.Job{}
	maps.Copy(jobs, rl.plan.stored)
	for _, release := range releases {
		for _, s := range release.Services {
			if s.Spec != nil {
				jobs[s.Service.Job] = *s.Spec
			}
		}
	}
	return jobs
}

// newestVolumeAt returns the name of a job's newest anonymous volume at a container path, or "".
// Older ones are left over from moves.
func newestVolumeAt(volumes []api.VolumeCopy, job, path string) string {
	var newest api.VolumeCopy
	for _, volume := range volumes {
		if volume.Path == path && slices.Contains(volume.Jobs, job) && !volume.CreatedAt.Before(newest.CreatedAt) {
			newest = volume
		}
	}
	return newest.Name
}
