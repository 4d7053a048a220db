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

// systemPaths are files and directories that every machine has, so that mounting them does not tie a service to this one.
var systemPaths = []string{
	"/dev", "/etc/group", "/etc/hostname", "/etc/localtime", "/etc/machine-id", "/etc/os-release", "/etc/passwd", "/etc/timezone",
	"/lib/modules", "/proc", "/run", "/sys", "/usr/share/zoneinfo", "/var/lib/docker", "/var/log", "/var/run",
}

// mounts applies the keys volumes and volumes_from of the service, and x-orch-copies and x-orch-scratch, which go with them.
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
			p.completeNamedVolume(&v)
			if c.Volume != nil && c.Volume.NoCopy {
				p.job.NoCopy = append(p.job.NoCopy, v.Target)
			}
		case types.VolumeTypeBind:
			c.Source = path.Clean(c.Source)
			propagates := p.bindOptions(at, v.Target, c.Bind)
			if !propagates && p.mountDistributed(at, bindMount{c.Source, v.Target}, c.ReadOnly) {
				continue
			}
			if isTimeZoneFile(c.Source) {
				p.warn(at, "ignored: %s does not exist on this host", c.Source)
				continue
			}
			v.Source = p.pathOnNode(at, c.Source)
			if !p.mountMigratable(&v, c.Source) {
				c.Source = v.Source
				p.bind(at, c)
			} else if propagates {
				p.refuse(at, "not supported: a directory that can move with %s cannot propagate mounts", copiesKey)
			}
		case typeCopy:
			p.mountCopy(at, c)
			continue
		case types.VolumeTypeTmpfs:
			p.job.Tmpfs = append(p.job.Tmpfs, tmpfs(c))
			continue
		default:
			p.refuse(at, "%s is not supported: expected volume, bind or tmpfs", c.Type)
			continue
		}
		p.job.Volumes = append(p.job.Volumes, v)
	}
	p.volumesFrom()
	p.askForCopies(p.at(), p.Extensions[copiesKey])
	p.refuseMountPoints()
	p.job.Scratch = append(p.job.Scratch, slices.DeleteFunc(p.extension(scratchKey), p.hasOnlyCopies)...)
	p.warnOfOwnFiles()
}

// bindOptions applies the options of the bind mount at target. It reports whether the mount propagates other mounts, which a copy of its
// source could not do.
func (p part) bindOptions(at []string, target string, bind *types.ServiceVolumeBind) (propagates bool) {
	if bind == nil {
		return false
	}
	if bind.Recursive != "" && bind.Recursive != "enabled" {
		p.refuse(slices.Concat(at, []string{"bind", "recursive"}), "not supported: bind mounts are always recursive")
	}
	return SetPropagation(p.job, target, bind.Propagation)
}

const scratchKey = "x-orch-scratch"

// hasOnlyCopies reports whether all that is mounted at or below a path in the container are copied files. A job's scratch paths are
// for its volumes.
func (p part) hasOnlyCopies(dir string) bool {
	hasCopy := slices.ContainsFunc(p.job.Secrets, func(f api.SecretFile) bool { return inOneOf(f.Path, dir) })
	hasVolume := slices.ContainsFunc(p.job.Volumes, func(v api.Volume) bool { return inOneOf(v.Target, dir) })
	return hasCopy && !hasVolume
}

// onPartition sets what happens to the tasks of a node that is out of reach, if the file says it.
func (p part) onPartition() {
	if given := p.extension("x-orch-on-partition"); len(given) > 0 {
		p.job.OnPartition = strings.Join(given, ",")
	}
}

// extension returns the values of a key x-orch-… of the service, which can be one value or a list, as strings.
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
		return fmt.Sprintf("undefined volume %s: add it to the top-level volumes", m[1])
	}
	if c.Source == "" {
		return fmt.Sprintf("%q is not a container path; to mount a volume or directory of that name, use %s:/path", c.Target,
			c.Target)
	}
	return fmt.Sprintf("%q is not an absolute path in the container: use %s", c.Target, path.Clean("/"+c.Target))
}

// completeNamedVolume fills in v, a mount of a volume, from the declaration of the volume at the top of the file. An anonymous
// volume has none.
func (p part) completeNamedVolume(v *api.Volume) {
	if v.Source == "" {
		p.mountAnonymous(v)
		return
	}
	key := v.Source
	c := p.Project.Volumes[key]
	v.Source = cmp.Or(c.Name, v.Source)
	v.Driver = c.Driver
	v.Options = p.deviceOnNode(key, c.DriverOpts)
	v.External = bool(c.External)
	v.Data, _ = c.Extensions["x-orch-data"].(string)
	p.askForCopies([]string{"volumes", key}, c.Extensions[copiesKey])
	device := v.Options["device"]
	switch {
	case !strings.Contains(c.DriverOpts["o"], "bind"):
	case v.Directory() == "" || p.job.Type == api.GlobalJob:
		p.bindToMachine(device)
	case !IsSystemPath(device):
		p.made.Adopts = append(p.made.Adopts, *v)
	}
}

// bind notes what the bind mount c needs: the service stays on this machine, and a missing directory is created. For a global
// job it only warns, and for a path that every machine has it does neither.
func (p part) bind(at []string, c types.ServiceVolumeConfig) {
	if !p.bindToMachine(c.Source) {
		return
	}
	if p.job.Type == api.GlobalJob {
		p.warn(at, "path %s must exist on every node, because the service is global", c.Source)
		return
	}
	if c.Bind == nil || bool(c.Bind.CreateHostPath) {
		p.made.Dirs = append(p.made.Dirs, c.Source)
	}
}

// bindToMachine notes that the service mounts the local path source, and so has to run on this machine, unless it is a global
// job. For a path that every machine has, it returns false and only notes whether that makes it a monitoring service.
func (p part) bindToMachine(source string) bool {
	if IsSystemPath(source) {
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

// IsSystemPath reports whether source is / or lies in systemPaths, so that other machines have it too.
func IsSystemPath(source string) bool {
	return source == "/" || inOneOf(source, systemPaths...)
}

// ShowsMachine reports whether source is a path that monitoring services mount to watch or control the machine or its container
// engine, such as /proc or docker.sock.
func ShowsMachine(source string) bool {
	mount := api.Job{Volumes: []api.Volume{{Type: "bind", Source: source}}}
	return inOneOf(source, "/proc", "/sys", "/var/lib/docker") ||
		slices.Contains(mount.Access().Needs(), api.AllowEngineSocket) || // also a directory above the socket, such as /
		slices.Contains([]string{"docker.sock", "podman.sock"}, path.Base(source)) // of an engine that runs without root
}

// inOneOf reports whether source is one of the directories, or lies below one.
func inOneOf(source string, dirs ...string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return source == dir || strings.HasPrefix(source, dir+"/") })
}

// tmpfs returns a mount of the type tmpfs as an item of Job.Tmpfs: TARGET[:OPTIONS].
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
