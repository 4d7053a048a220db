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

// A service can mount a copy of a volume, as in pgdata@copy:/data:ro. For compose-go, that is a volume that nobody has declared. So
// its consistency check is put off until @copy has been cut from the names.

// copyMount matches a mount of a copy of a volume, NAME@copy, in the short syntax or as the source of the long one.
var copyMount = regexp.MustCompile(`^[a-zA-Z0-9._-]+` + api.CopyMark + `(:|$)`)

// typeCopy is the type that a mount NAME@copy gets in the loaded project. Compose has no type for a copy.
const typeCopy = "copy"

// allowCopyMounts is an option of compose-go that skips its consistency check if a file has a mount NAME@copy.
func allowCopyMounts(o *loader.Options) {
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

// resolveCopyMounts turns each mount NAME@copy into one of NAME with the type typeCopy. If there are any, it runs the
// consistency check of compose-go that the first loading has skipped.
func (p *Project) resolveCopyMounts(ctx context.Context) error {
	var lists [][]types.ServiceVolumeConfig
	for _, s := range p.AllServices() { // a mount in a disabled service has put off the check too
		lists = append(lists, s.Volumes)
		for _, step := range s.PreStart {
			lists = append(lists, step.Volumes)
		}
	}

	var found []*types.ServiceVolumeConfig
	for _, mounts := range lists {
		for i := range mounts {
			v := &mounts[i]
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
	details := types.ConfigDetails{WorkingDir: p.WorkingDir, ConfigFiles: []types.ConfigFile{{Content: content}}}
	_, err = loader.LoadWithContext(ctx, details, func(o *loader.Options) {
		o.SkipInterpolation = true
		o.SkipResolveEnvironment = true
		o.SkipResolveLabels = true
		o.SetProjectName(p.Name, true)
	})
	for _, v := range found {
		v.Type = typeCopy
	}
	return err
}

// mountCopy gives the job c, a mount of a copy of a volume, and refuses it unless it is read-only.
func (p part) mountCopy(at []string, c types.ServiceVolumeConfig) {
	v := api.Volume{Type: "copy", Source: cmp.Or(p.Project.Volumes[c.Source].Name, c.Source), Target: path.Clean(c.Target), ReadOnly: true}
	if !c.ReadOnly {
		p.refuse(at, "a copy must be mounted read-only: use %s%s:%s:ro, or read_only: true", c.Source, api.CopyMark, v.Target)
	}
	p.job.Volumes = append(p.job.Volumes, v)
}
