package compose

import (
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
)

// shareVolumes has services mount what others mount, as volumes_from says. A volume without a name gets one
// for this, so that it is the same in both.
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
			for i, v := range p.Services[from].Volumes {
				if v.Type == types.VolumeTypeVolume && v.Source == "" {
					v.Source = p.Name + "_" + from + strings.ReplaceAll(v.Target, "/", "_")
					p.Services[from].Volumes[i] = v
				}
				if slices.ContainsFunc(s.Volumes, func(own types.ServiceVolumeConfig) bool { return own.Target == v.Target }) {
					continue
				}
				v.ReadOnly = v.ReadOnly || mode == "ro"
				s.Volumes = append(s.Volumes, v)
			}
		}
		p.Services[name] = s
	}
	for _, name := range p.ServiceNames() {
		share(name)
	}
}
