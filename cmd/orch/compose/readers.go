package compose

import (
	"cmp"
	"context"
	"path"
	"regexp"
	"strings"

	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/template"
	"github.com/compose-spec/compose-go/v2/types"

	"github.com/exitae337/orchestergo/api"
)

// A service can read a copy of a volume, as in pgdata@copy:/data:ro. For compose-go, that is a volume that nobody has declared. So it
// checks the files only when the names are those of volumes.

// copyMount is a mount of a copy in its short or long form.
var copyMount = regexp.MustCompile(`^[a-zA-Z0-9._-]+` + api.CopyMark + `(:|$)`)

// typeCopy is the type of such a mount. Compose has none for it.
const typeCopy = "copy"

// allowCopies has compose-go leave out its check of files with such mounts.
func allowCopies(o *loader.Options) {
	if o.Interpolate == nil { // the files are not read yet
		return
	}
	substitute := o.Interpolate.Substitute
	o.Interpolate.Substitute = func(text string, values template.Mapping) (string, error) {
		text, err := substitute(text, values)
		o.SkipConsistencyCheck = o.SkipConsistencyCheck || copyMount.MatchString(text)
		return text, err
	}
}

// readCopies finds these mounts, and then has the files checked.
func (p *Project) readCopies(ctx context.Context) error {
	var found []*types.ServiceVolumeConfig
	for _, s := range p.Services {
		for i := range s.Volumes {
			v := &s.Volumes[i]
			if name, ok := strings.CutSuffix(v.Source, api.CopyMark); ok && v.Type == types.VolumeTypeVolume {
				v.Source, found = name, append(found, v)
			}
		}
	}
	if len(found) == 0 {
		return nil
	}
	content, err := p.MarshalYAML()
	if err != nil {
		return err
	}
	_, err = loader.LoadWithContext(ctx, types.ConfigDetails{WorkingDir: p.WorkingDir, ConfigFiles: []types.ConfigFile{{Content: content}}}, func(o *loader.Options) {
		o.SkipInterpolation, o.SkipResolveEnvironment, o.SkipResolveLabels = true, true, true
		o.SetProjectName(p.Name, true)
	})
	for _, v := range found {
		v.Type = typeCopy
	}
	return err
}

// readsCopy mounts a copy of a volume.
func (p part) readsCopy(at []string, c types.ServiceVolumeConfig) {
	v := api.Volume{Type: "copy", Source: cmp.Or(p.Project.Volumes[c.Source].Name, c.Source), Target: path.Clean(c.Target), ReadOnly: true}
	if !c.ReadOnly {
		p.refuse(at, "tasks can only read a copy: write %s%s:%s:ro, or read_only: true", c.Source, api.CopyMark, v.Target)
	}
	p.job.Volumes = append(p.job.Volumes, v)
}
