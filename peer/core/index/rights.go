package index

import (
	"cmp"
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/rights"
)

// Rights describes the jobs, volumes, secrets and projects of the table to package rights, which decides what a token may do.
func (x *Index) Rights() *rights.Cluster {
	all := &rights.Cluster{Volumes: map[string]rights.Volume{}, Secrets: map[string]string{}, Isolated: x.Isolation.Isolated}
	for _, name := range slices.Sorted(maps.Keys(x.Jobs)) {
		all.Jobs = append(all.Jobs, x.IncarnationsOf(x.Jobs[name])...)
	}
	for name, records := range x.Volumes {
		v := rights.Volume{Project: x.ProjectOfVolume(name)}
		for _, c := range records {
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

// IncarnationsOf describes a job to package rights: its current incarnation unless it is removed, and then each ended incarnation
// that may still have a task.
func (x *Index) IncarnationsOf(j *record.Job) (out []rights.Job) {
	hashes := map[int64][]string{}
	for k, a := range x.Slots[j.Spec.Name] {
		if !a.State.Final() {
			hashes[k.Incarnation] = append(hashes[k.Incarnation], a.Hash)
		}
		if k.Incarnation != j.Incarnation() || j.Removed && a.State.Final() {
			continue
		}
		if a.Earlier != nil { // the old instance can start again, also after a stop
			hashes[k.Incarnation] = append(hashes[k.Incarnation], a.Earlier.Hash)
		}
		if a.Replaces != "" { // the job is rolled back to that template if the task fails
			hashes[k.Incarnation] = append(hashes[k.Incarnation], a.Replaces)
		}
	}
	if !j.Removed {
		current := x.VersionsWith(j, j.Incarnation(), hashes[j.Incarnation()])
		current.Versions, current.Runs = slices.Compact(append([]*api.Job{&j.Spec}, current.Versions...)), j.ShouldRun()
		out = append(out, current)
		delete(hashes, j.Incarnation())
	}
	for _, incarnation := range slices.Sorted(maps.Keys(hashes)) {
		if ended := x.VersionsWith(j, incarnation, hashes[incarnation]); len(ended.Versions) > 0 {
			ended.Gone = true
			out = append(out, ended)
		}
	}
	return out
}

// restartsKnown is how many restarts of a job back [Index.VersionsWith] searches for a template hash. Each restart changes the
// hash of a specification.
const restartsKnown = 16

// VersionsWith returns the specifications that tasks of one incarnation of j may have, given that they have one of these template
// hashes, and whether some hash matches none. A job with a schedule keeps its hash when it changes, so there can be several for
// one hash. It reorders hashes.
func (x *Index) VersionsWith(j *record.Job, incarnation int64, hashes []string) (out rights.Job) {
	slices.Sort(hashes)
	for _, hash := range slices.Compact(hashes) {
		if hash == j.Hash && incarnation == j.Incarnation() && !j.Lifecycle().Batch {
			out.Versions = append(out.Versions, &j.Spec)
			continue
		}
		known := false
		add := func(spec *api.Job, stored string) {
			is := stored == hash && !record.LifecycleOf(spec).Scheduled
			for back := uint64(0); !is && back <= min(j.RestartSeq, restartsKnown); back++ {
				is = spec.TemplateHash(j.RestartSeq-back) == hash
			}
			known = known || is
			if is || stored == hash {
				out.Versions = append(out.Versions, spec)
			}
		}
		add(&j.Spec, j.Hash)
		if j.Previous != nil {
			add(j.Previous, j.Previous.Template)
		}
		for _, v := range x.Versions.Of[j.Spec.Name] {
			if v.Incarnation() == incarnation {
				add(&v.Spec, v.Hash)
			}
		}
		out.Unknown = out.Unknown || !known
	}
	return out
}

// KnowsVolume reports whether the table has a record of the named volume that is not removed, or that is removed but whose data
// orch made and has not deleted yet.
func (x *Index) KnowsVolume(name string) bool {
	for k, v := range x.VolumeRecords {
		if k.Name == name && (!v.Removed || v.Incarnation != 0) {
			return true
		}
	}
	return false
}

// ProjectOfVolume returns the project that the records of the named volume have, or "" if none has one.
func (x *Index) ProjectOfVolume(name string) (project string) {
	for _, v := range x.Volumes[name] {
		project = cmp.Or(project, v.Project)
	}
	return project
}
