package compose

import (
	"regexp"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
)

// drive matches a mount such as d:/data, of a volume with a name of one letter, which compose-go takes for a path of Windows.
var drive = regexp.MustCompile(`^([a-zA-Z]):(/.*)$`)

// readDrives has d:/data mount the volume d at /data. It leaves paths of Windows alone that are mounted
// somewhere, as in d:/data:/data.
func (p *Project) readDrives() {
	for _, s := range p.Services {
		for i := range s.Volumes {
			v := &s.Volumes[i]
			both, options := v.Target, ""
			if v.Source != "" {
				both, options = v.Source, v.Target
			}
			m := drive.FindStringSubmatch(both)
			if m == nil || strings.HasPrefix(options, "/") {
				continue
			}
			if _, known := p.Volumes[m[1]]; known {
				v.Type = types.VolumeTypeVolume
				v.Source = m[1]
				v.Target = m[2]
				v.Bind = nil
				v.ReadOnly = v.ReadOnly || strings.HasPrefix(options, "ro")
			}
		}
	}
}
