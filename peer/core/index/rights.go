package index

import (
	"cmp"
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/internal/rights"
)

// KnowsVolume reports whether the table has a record of a volume that orch has made or tasks use, even if that is removed.
func (x *Index) KnowsVolume(name string) bool {
	for k, v := range x.Records {
		if k.Name == name && (!v.Removed || v.Incarnation != 0) {
			return true
		}
	}
	return false
}

func (x *Index) Rights() *rights.Cluster {
	all := &rights.Cluster{Volumes: map[string]rights.Volume{}, Secrets: map[string]string{}}
	for _, name := range slices.Sorted(maps.Keys(x.Jobs)) {
		all.Jobs = append(all.Jobs, x.IncarnationsOf(x.Jobs[name])...)
	}
	for name, copies := range x.Volumes {
		v := rights.Volume{Project: x.ProjectOfVolume(name)}
		for _, c := range copies {
			v.Foreign = v.Foreign || c.Incarnation == 0 && !c.MayBeEmpty
			v.As = append(v.As, api.Volume{Type: "volume", Driver: c.Driver, Options: c.Options})
		}
		all.Volumes[name], all.Projects = v, append(all.Projects, v.Project)
	}
	for name, s := range x.Secrets {
		if !s.Removed {
			all.Secrets[name], all.Projects = s.Project, append(all.Projects, s.Project)
		}
	}
	for _, t := range x.Tokens {
		if !t.Removed {
			all.Projects = append(all.Projects, t.Projects...)
		}
	}
	slices.Sort(all.Projects)
	all.Projects = slices.DeleteFunc(slices.Compact(all.Projects), func(p string) bool { return p == "" })
	return all
}

// IncarnationsOf describes a job unless it is removed, and then each of its ended lives that may still have a task.
func (x *Index) IncarnationsOf(j *record.Job) (out []rights.Job) {
	hashes := map[int64][]string{}
	for k, a := range x.Slots[j.Spec.Name] {
		if !a.State.Final() {
			hashes[k.Incarnation] = append(hashes[k.Incarnation], a.Hash)
		}
		if k.Incarnation != j.Incarnation() || j.Removed && a.State.Final() {
			continue
		}
		if a.Earlier != nil { // it can start again, also after a stop
			hashes[k.Incarnation] = append(hashes[k.Incarnation], a.Earlier.Hash)
		}
		if a.Replaces != "" { // the job goes back to that if the task fails
			hashes[k.Incarnation] = append(hashes[k.Incarnation], a.Replaces)
		}
	}
	if !j.Removed {
		now := x.VersionsWith(j, j.Incarnation(), hashes[j.Incarnation()])
		now.Forms, now.Runs = slices.Compact(append([]*api.Job{&j.Spec}, now.Forms...)), j.ShouldRun()
		out = append(out, now)
		delete(hashes, j.Incarnation())
	}
	for _, life := range slices.Sorted(maps.Keys(hashes)) {
		if ended := x.VersionsWith(j, life, hashes[life]); len(ended.Forms) > 0 {
			ended.Gone = true
			out = append(out, ended)
		}
	}
	return out
}

// restartsKnown is for how many restarts back the template hash of a specification is looked for.
const restartsKnown = 16

// VersionsWith returns the specifications that tasks of one life of j may have if they have one of these template hashes.
// A job with a schedule keeps its hash when it changes, so there can be several for one hash.
func (x *Index) VersionsWith(j *record.Job, life int64, hashes []string) (out rights.Job) {
	slices.Sort(hashes)
	for _, hash := range slices.Compact(hashes) {
		if hash == j.Hash && life == j.Incarnation() && !j.Lifecycle().Batch {
			out.Forms = append(out.Forms, &j.Spec)
			continue
		}
		known := false
		add := func(spec *api.Job, stored string) {
			is := stored == hash && !record.LifecycleOf(spec).Scheduled
			for back := uint64(0); !is && back <= min(j.RestartSeq, restartsKnown); back++ {
				is = spec.TemplateHash(j.RestartSeq-back) == hash
			}
			if known = known || is; is || stored == hash {
				out.Forms = append(out.Forms, spec)
			}
		}
		add(&j.Spec, j.Hash)
		if j.Previous != nil {
			add(j.Previous, j.Previous.Template)
		}
		for _, v := range x.Versions.Of[j.Spec.Name] {
			if v.Incarnation() == life {
				add(&v.Spec, v.Hash)
			}
		}
		out.Unknown = out.Unknown || !known
	}
	return out
}

// ProjectOfVolume returns the project that a copy of a volume has noted, or "".
func (x *Index) ProjectOfVolume(name string) (project string) {
	for _, v := range x.Volumes[name] {
		project = cmp.Or(project, v.Project)
	}
	return project
}
