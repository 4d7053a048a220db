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
	cluster := &rights.Cluster{Volumes: map[string]rights.Volume{}, Secrets: map[string]string{}, Isolated: x.Isolation.Isolated}
	for _, name := range slices.Sorted(maps.Keys(x.Jobs)) {
		cluster.Jobs = append(cluster.Jobs, x.IncarnationsOf(x.Jobs[name])...)
	}

	for name, records := range x.Volumes {
		v := rights.Volume{Project: x.ProjectOfVolume(name)}
		for _, c := range records {
			// A volume that exists but has no incarnation was created outside orch.
			v.Foreign = v.Foreign || c.Incarnation == 0 && !c.MayBeEmpty
			v.As = append(v.As, api.Volume{Type: "volume", Driver: c.Driver, Options: c.Options})
		}
		cluster.Volumes[name], cluster.Projects = v, append(cluster.Projects, v.Project)
	}

	for name, s := range x.Secrets {
		if !s.Removed {
			cluster.Secrets[name], cluster.Projects = s.Project, append(cluster.Projects, s.Project)
		}
	}

	for _, t := range x.Tokens {
		if !t.Removed {
			cluster.Projects = append(cluster.Projects, t.Projects...)
		}
	}

	slices.Sort(cluster.Projects)
	cluster.Projects = slices.DeleteFunc(slices.Compact(cluster.Projects), func(p string) bool { return p == "" })
	return cluster
}

// IncarnationsOf describes a job for permission checks. It returns the current incarnation, unless the job is removed, followed by each
// past incarnation that may still have a task.
func (x *Index) IncarnationsOf(j *record.Job) (out []rights.Job) {
	// Collect the template hashes that tasks run or may return to, by incarnation.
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

// restartsKnown is the number of past restarts that [Index.VersionsWith] tries when it matches a template hash. Each restart changes the
// hash of a spec.
const restartsKnown = 16

// VersionsWith finds the specs that match the given template hashes in one incarnation of a job. The result is marked Unknown if some
// hash matches no known spec. A hash can match several specs, because a scheduled job keeps its hash when it changes. The hashes slice is
// modified.
func (x *Index) VersionsWith(j *record.Job, incarnation int64, hashes []string) (out rights.Job) {
	slices.Sort(hashes)
	for _, hash := range slices.Compact(hashes) {
		if hash == j.Hash && incarnation == j.Incarnation() && !j.Lifecycle().Batch {
			out.Versions = append(out.Versions, &j.Spec)
			continue
		}
		known := false
		addIfMatching := func(spec *api.Job, storedHash string) {
			// The stored hash of a scheduled job does not identify its spec, so only a recomputed hash confirms a match.
			confirmed := storedHash == hash && !record.LifecycleOf(spec).Scheduled
			for back := uint64(0); !confirmed && back <= min(j.RestartSeq, restartsKnown); back++ {
				confirmed = spec.TemplateHash(j.RestartSeq-back) == hash
			}
			known = known || confirmed
			if confirmed || storedHash == hash {
				out.Versions = append(out.Versions, spec)
			}
		}
		addIfMatching(&j.Spec, j.Hash)
		if j.Previous != nil {
			addIfMatching(j.Previous, j.Previous.Template)
		}
		for _, v := range x.Versions.Of[j.Spec.Name] {
			if v.Incarnation() == incarnation {
				addIfMatching(&v.Spec, v.Hash)
			}
		}
		out.Unknown = out.Unknown || !known
	}
	return out
}

// KnowsVolume reports whether the table has a record of the named volume. A removed volume still counts if orch created it and has not
// deleted its data yet.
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
