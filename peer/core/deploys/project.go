// Package deploys keeps the releases of projects, and the lock that lets one deploy of a project run at a time. In this package, a
// release is always that of a project.
//
// The orch deploy command writes the jobs, and may die at any point. The node that accepts a write therefore records the job's version in
// the open release. Anything that the command did not report is derived from the jobs: which release each job runs, and whether an
// unwatched release has succeeded. Clients never send the specs of a release, so a rollback can only restore what somebody was permitted
// to write.
//
// The lock is a record that the deploy command renews. It needs no quorum, so each side of a partition can have a holder. When the
// partition heals, the holder with the smaller stamp fails to renew.
package deploys

import (
	"cmp"
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A Project is what a node knows of the releases of one project.
type Project struct {
	Name string

	w        *world.World
	releases []*record.ProjectRelease // oldest first, each with a number of its own
}

// Of returns the named project, which may have no releases.
func Of(w *world.World, name string) *Project {
	var releases []*record.ProjectRelease
	for k, r := range w.Index.ProjectReleases {
		if k.Project == name && !r.Removed {
			releases = append(releases, r)
		}
	}
	return newProject(w, name, releases)
}

// All returns the projects that have releases, by name.
func All(w *world.World) (all []*Project) {
	releases := map[string][]*record.ProjectRelease{}
	for k, r := range w.Index.ProjectReleases {
		if !r.Removed {
			releases[k.Project] = append(releases[k.Project], r)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(releases)) {
		all = append(all, newProject(w, name, releases[name]))
	}
	return all
}

// newProject returns a project with its releases sorted, oldest first. If both sides of a partition used the same release number, the
// later releases are renumbered in memory.
func newProject(w *world.World, name string, releases []*record.ProjectRelease) *Project {
	slices.SortFunc(releases, func(a, b *record.ProjectRelease) int {
		return cmp.Or(cmp.Compare(a.Number, b.Number), a.Began.Compare(b.Began), cmp.Compare(a.Key.ID, b.Key.ID))
	})
	for i := 1; i < len(releases); i++ {
		if before := releases[i-1].Number; releases[i].Number <= before {
			moved := *releases[i]
			moved.Number = before + 1
			releases[i] = &moved
		}
	}
	return &Project{Name: name, w: w, releases: releases}
}

// wasRenumbered reports whether the release was renumbered in memory because of a concurrent release, so that its stored number differs.
func (p *Project) wasRenumbered(r *record.ProjectRelease) bool {
	return p.w.Index.ProjectReleases[r.Key].Number != r.Number
}

// newest returns the latest release, or nil.
func (p *Project) newest() *record.ProjectRelease {
	if len(p.releases) == 0 {
		return nil
	}
	return p.releases[len(p.releases)-1]
}

// current returns the last successful release, or nil.
func (p *Project) current() *record.ProjectRelease {
	for _, r := range slices.Backward(p.releases) {
		if r.Outcome == api.DeploySucceeded {
			return r
		}
	}
	return nil
}

// holder returns the deploy that has the lock, or "".
func (p *Project) holder() string {
	if l := p.w.Index.ProjectLocks[p.Name]; l.Held(p.w.Now) {
		return l.Deploy
	}
	return ""
}

// openReleaseOf returns the release that the given deploy has started but not finished, or nil.
func (p *Project) openReleaseOf(deploy string) *record.ProjectRelease {
	for _, r := range slices.Backward(p.releases) {
		if r.Deploy == deploy && r.Outcome == "" {
			return r
		}
	}
	return nil
}

// job returns the project's job of that name, or nil.
func (p *Project) job(name string) *record.Job {
	if j := p.w.Index.Jobs[name]; j != nil && !j.Removed && j.Spec.Labels[api.LabelProject] == p.Name {
		return j
	}
	return nil
}

// spec returns the stored spec of a released service, or nil.
func (p *Project) spec(s record.ReleasedService) *api.Job {
	if j := p.w.Index.ReleasedJobs[record.ProjectKey{Project: p.Name, ID: s.SpecID}]; j != nil && !j.Removed {
		return &j.Spec
	}
	return nil
}

// serviceIn returns the release's entry for the named job, or nil. The release may be nil.
func serviceIn(r *record.ProjectRelease, job string) *record.ReleasedService {
	if r == nil {
		return nil
	}
	if i := slices.IndexFunc(r.Services, func(s record.ReleasedService) bool { return s.Job == job }); i >= 0 {
		return &r.Services[i]
	}
	return nil
}

// Images returns the images used by the releases of all projects, with those most worth keeping first. The images of each project's last
// successful release lead the list, followed by the rest from newest to oldest.
func Images(w *world.World) (images []string) {
	seen := map[string]bool{"": true}
	addImages := func(p *Project, r *record.ProjectRelease) {
		for _, s := range r.Services {
			spec := p.spec(s)
			if spec == nil {
				continue
			}
			for _, image := range spec.Images() {
				if !seen[image] {
					seen[image] = true
					images = append(images, image)
				}
			}
		}
	}

	all := All(w)
	for _, p := range all {
		if r := p.current(); r != nil {
			addImages(p, r)
		}
	}

	// A project has one release more than the limit while a deploy is running.
	for age := 1; age <= api.ProjectReleasesKept+1; age++ {
		for _, p := range all {
			if age <= len(p.releases) {
				addImages(p, p.releases[len(p.releases)-age])
			}
		}
	}
	return images
}
