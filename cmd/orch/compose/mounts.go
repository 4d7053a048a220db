package compose

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/exitae337/orchestergo/api"
)

// everywhere are files and directories that mean the same on every machine.
var everywhere = []string{
	"/dev", "/etc/group", "/etc/hostname", "/etc/localtime", "/etc/machine-id", "/etc/os-release", "/etc/passwd", "/etc/timezone", "/lib/modules", "/proc", "/run", "/sys",
	"/usr/share/zoneinfo", "/var/lib/docker", "/var/log", "/var/run",
}

// mounts mounts volumes, files and directories.
func (p part) mounts() {
	for i, c := range p.Volumes {
		at := p.at("volumes", fmt.Sprint(i))
		v := api.Volume{Type: c.Type, Source: c.Source, Target: path.Clean(c.Target), ReadOnly: c.ReadOnly}
		if !path.IsAbs(c.Target) {
			p.refuse(at, "%s", noPath(c))
			continue
		}
		switch c.Type {
		case types.VolumeTypeVolume:
			p.named(&v)
		case types.VolumeTypeBind:
			c.Source = path.Clean(c.Source)
			v.Source = c.Source
			if p.handOut(at, mounted{c.Source, v.Target}, c.ReadOnly) {
				continue
			}
			if ofZone(c.Source) {
				p.warn(at, "ignored: this machine has no %s", c.Source)
				continue
			}
			if !p.moves(&v) {
				p.bind(at, c)
			}
		case typeCopy:
			p.readsCopy(at, c)
			continue
		case types.VolumeTypeTmpfs:
			p.job.Tmpfs = append(p.job.Tmpfs, tmpfs(c))
			continue
		default:
			p.refuse(at, "%s is not supported: there are volume, bind and tmpfs", c.Type)
			continue
		}
		p.job.Volumes = append(p.job.Volumes, v)
	}
	p.job.Copies = max(p.job.Copies, p.copies(p.at(), p.Extensions[copiesKey]))
	p.refuseMountPoints()
	p.job.Scratch = append(p.job.Scratch, p.extension("x-orch-scratch")...)
	p.warnOfOwnFiles()
}

// onPartition sets what happens to the tasks of a node that is out of reach, if the file says it.
func (p part) onPartition() {
	if given := p.extension("x-orch-on-partition"); len(given) > 0 {
		p.job.OnPartition = strings.Join(given, ",")
	}
}

// extension returns the values of a key that only orch knows. It may have one or a list.
func (p part) extension(key string) (values []string) {
	list, ok := p.Extensions[key].([]any)
	if given := p.Extensions[key]; given != nil && !ok {
		list = []any{given}
	}
	for _, one := range list {
		values = append(values, fmt.Sprint(one))
	}
	return values
}

// noPath says what is wrong with a mount whose target is not an absolute path.
func noPath(c types.ServiceVolumeConfig) string {
	if m := drive.FindStringSubmatch(c.Target); m != nil {
		return fmt.Sprintf("there is no volume %s: add it to volumes at the top of the file", m[1])
	}
	if c.Source == "" {
		return fmt.Sprintf("%q is no path in the container: to mount a volume or directory of that name, write %s:/path", c.Target, c.Target)
	}
	return fmt.Sprintf("%q is not an absolute path in the container: write %s", c.Target, path.Clean("/"+c.Target))
}

// named completes a named volume. One without a name holds what the image has there, or what the
// program can make again.
func (p part) named(v *api.Volume) {
	if v.Source == "" {
		v.Source = p.job.Name + strings.ReplaceAll(v.Target, "/", "_")
		p.job.Scratch = append(p.job.Scratch, v.Target)
		return
	}
	key := v.Source
	c := p.Project.Volumes[key]
	v.Source, v.Driver, v.Options, v.External = cmp.Or(c.Name, v.Source), c.Driver, c.DriverOpts, bool(c.External)
	v.Data, _ = c.Extensions["x-orch-data"].(string)
	p.job.Copies = max(p.job.Copies, p.copies([]string{"volumes", key}, c.Extensions[copiesKey]))
	switch device := c.DriverOpts["device"]; {
	case !strings.Contains(c.DriverOpts["o"], "bind"):
	case v.Directory() == "" || p.job.Type == api.GlobalJob:
		p.here(device)
	case !elsewhere(device):
		p.made.Adopts = append(p.made.Adopts, *v)
	}
}

// bind notes that a file or directory of this machine has to be there.
func (p part) bind(at []string, c types.ServiceVolumeConfig) {
	if !p.here(c.Source) {
		return
	}
	if p.job.Type == api.GlobalJob {
		p.warn(at, "%s has to be on every machine, since the service runs on all of them", c.Source)
		return
	}
	if c.Bind == nil || bool(c.Bind.CreateHostPath) {
		p.made.Dirs = append(p.made.Dirs, c.Source)
	}
}

// here binds the service to this machine because of what it mounts, and reports whether that is
// something of this machine alone.
func (p part) here(source string) bool {
	if elsewhere(source) {
		if ShowsMachine(source) {
			p.made.Watches = append(p.made.Watches, source)
		}
		return false
	}
	if p.job.Type != api.GlobalJob {
		p.made.Mounts = append(p.made.Mounts, source)
	}
	return true
}

// elsewhere reports whether other machines have the file or directory too.
func elsewhere(source string) bool {
	return source == "/" || inOneOf(source, everywhere...)
}

// ShowsMachine reports whether programs mount a path to watch or control the machine or its container engine.
func ShowsMachine(source string) bool {
	mount := api.Job{Volumes: []api.Volume{{Type: "bind", Source: source}}}
	return inOneOf(source, "/proc", "/sys", "/var/lib/docker") || slices.Contains(mount.Access().Needs(), api.AllowEngineSocket) || // which / needs too
		slices.Contains([]string{"docker.sock", "podman.sock"}, path.Base(source)) // of an engine that runs without root
}

// inOneOf reports whether source is one of the directories, or lies below one.
func inOneOf(source string, dirs ...string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return source == dir || strings.HasPrefix(source, dir+"/") })
}

func tmpfs(c types.ServiceVolumeConfig) string {
	var options []string
	if c.Tmpfs != nil && c.Tmpfs.Size > 0 {
		options = append(options, fmt.Sprintf("size=%d", c.Tmpfs.Size))
	}
	if c.Tmpfs != nil && c.Tmpfs.Mode > 0 {
		options = append(options, fmt.Sprintf("mode=%o", c.Tmpfs.Mode))
	}
	if len(options) == 0 {
		return c.Target
	}
	return c.Target + ":" + strings.Join(options, ",")
}
