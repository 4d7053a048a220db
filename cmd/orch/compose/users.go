package compose

import (
	"cmp"
	"maps"
	"slices"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/exitae337/orchestergo/api"
)

// UsersOf returns the sorted names of all services and jobs of the files that mount a volume or a copy of it, whether they are enabled or
// not. The volume is named as in the cluster.
func (p *Project) UsersOf(volume string) (names []string) {
	isThisVolume := func(v types.ServiceVolumeConfig) bool {
		declared, ok := p.Volumes[v.Source]
		return ok && api.Job{Volumes: []api.Volume{{Type: types.VolumeTypeVolume, Source: declared.Name}}}.Mounts(volume)
	}

	all := p.AllServices()
	maps.Copy(all, p.manualJobs)
	for name, s := range all {
		mounts := slices.Clone(s.Volumes)
		for _, step := range s.PreStart {
			mounts = append(mounts, step.Volumes...)
		}
		if slices.ContainsFunc(mounts, isThisVolume) {
			names = append(names, cmp.Or(p.derived[name].parent, name))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
