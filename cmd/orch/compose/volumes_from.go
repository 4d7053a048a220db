package compose

import (
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/exitae337/orchestergo/api"
)

// shareVolumes has services mount what others mount, as volumes_from says. It leaves out anonymous volumes, which only the node of the
// other service knows: see [part.volumesFrom].
func (p *Project) shareVolumes() {
	done := map[string]bool{}
	var share func(name string)
	share = func(name string) {
		s, ok := p.Services[name]
		if !ok || done[name] {
			return
		}
		done[name] = true

		for _, text := range s.VolumesFrom {
			from, mode, _ := strings.Cut(text, ":")
			share(from)
			for _, v := range p.Services[from].Volumes {
				replaced := slices.ContainsFunc(s.Volumes, func(own types.ServiceVolumeConfig) bool { return own.Target == v.Target })
				if !replaced && !isAnonymous(v) {
					v.ReadOnly = v.ReadOnly || mode == "ro"
					s.Volumes = append(s.Volumes, v)
				}
			}
		}
		p.Services[name] = s
	}

	for _, name := range p.ServiceNames() {
		share(name)
	}
}

// volumesFrom labels the job with those whose anonymous volumes it shares, so that the nodes run it beside them and mount these.
func (p part) volumesFrom() {
	var entries []string
	for _, source := range p.volumeSources(p.Name, false, map[string]bool{p.Name: true}) {
		entries = append(entries, source.String())
	}

	if len(entries) > 0 {
		p.job.Labels[api.LabelVolumesFrom] = strings.Join(entries, ",")
	}
}

// volumeSources lists the jobs of the services that the named one has in volumes_from, and those that these have in turn. It skips the
// services in seen, and adds the others to it.
func (p *Project) volumeSources(service string, readOnly bool, seen map[string]bool) (all []api.VolumeSource) {
	for _, text := range p.Services[service].VolumesFrom {
		from, mode, _ := strings.Cut(text, ":")
		if _, enabled := p.Services[from]; !enabled || seen[from] {
			continue
		}
		seen[from] = true

		source := api.VolumeSource{Job: JobName(p.Name, from), ReadOnly: readOnly || mode == "ro"}
		all = append(all, source)
		all = append(all, p.volumeSources(from, source.ReadOnly, seen)...)
	}
	return all
}

// isShared reports whether an enabled service has the named one in volumes_from.
func (p *Project) isShared(service string) bool {
	for _, s := range p.Services {
		if slices.ContainsFunc(s.VolumesFrom, func(text string) bool { return strings.Split(text, ":")[0] == service }) {
			return true
		}
	}
	return false
}
