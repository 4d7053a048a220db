package index

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// IsScratch reports whether all jobs that mount a volume, of which there are some, may lose its data.
func (x *Index) IsScratch(name string, jobs []string) bool {
	return len(jobs) > 0 && !slices.ContainsFunc(jobs, func(job string) bool {
		spec := x.Jobs[job].Spec
		binding := spec.BindingVolumes(0)
		spec.Volumes = slices.DeleteFunc(slices.Clone(spec.Volumes), func(v api.Volume) bool { return !v.Anywhere() && !slices.Contains(binding, v.For(0).Source) })
		return x.Jobs[job].Lifecycle().Global || spec.Mounts(name)
	})
}

// OnEachNode reports whether a global job mounts a named volume, so that each node uses its own copy.
func (x *Index) OnEachNode(name string) bool {
	return slices.ContainsFunc(x.JobsMounting(name), func(job string) bool { return x.Jobs[job].Lifecycle().Global })
}

// JobsMounting lists the jobs that mount a named volume, by name.
func (x *Index) JobsMounting(name string) (out []string) {
	for _, j := range x.SortedJobs() {
		if j.Spec.Mounts(name) {
			out = append(out, j.Spec.Name)
		}
	}
	return out
}
