package docker

import (
	"maps"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"

	"github.com/exitae337/orchestergo/api"
)

// apply adds the container options o to the plan. It does not validate them: only when the container starts does the engine find out
// whether the image has the user, and whether it can raise a ulimit that far.
func (p *plan) apply(o api.ContainerOptions) {
	p.useGPUs(o.GPUs)
	p.config.User = o.User
	p.config.WorkingDir = o.WorkingDir
	p.config.Hostname = o.Hostname
	p.config.Entrypoint = o.Entrypoint
	if !p.host.Privileged && !o.NewPrivileges { // otherwise the engine's configuration decides
		p.host.SecurityOpt = []string{"no-new-privileges"}
	}
	if o.NetworkMode == "none" {
		p.host.NetworkMode = container.NetworkMode(o.NetworkMode)
	}
	p.host.ExtraHosts, p.host.ReadonlyRootfs = o.ExtraHosts, o.ReadOnly
	if o.Init {
		p.host.Init = &o.Init // otherwise the engine's configuration decides
	}
	p.host.Tmpfs = map[string]string{}
	for _, mount := range o.Tmpfs {
		target, options, _ := strings.Cut(mount, ":")
		p.host.Tmpfs[target] = options
	}
	for _, name := range slices.Sorted(maps.Keys(o.Ulimits)) {
		p.host.Ulimits = append(p.host.Ulimits, &container.Ulimit{Name: name, Soft: o.Ulimits[name].Soft, Hard: o.Ulimits[name].Hard})
	}
	p.host.CapDrop = append(p.host.CapDrop, o.CapDrop...)
	p.config.StopSignal = o.StopSignal
	p.config.OpenStdin = o.StdinOpen
	p.config.Tty = o.TTY
	p.host.ShmSize = int64(o.ShmSize)
	p.host.Sysctls = o.Sysctls
	p.host.GroupAdd = o.GroupAdd
	for key, value := range o.ContainerLabels {
		if _, own := p.config.Labels[key]; !own {
			p.config.Labels[key] = value
		}
	}
	p.unsetVariables(o.UnsetEnv)
	p.applyToMounts(o)

	log := container.LogConfig{Type: o.Logging.Driver, Config: maps.Clone(o.Logging.Options)}
	if limits := missingLimits(log); limits.Type != "" {
		maps.Copy(limits.Config, log.Config)
		log = limits
	}
	p.host.LogConfig = log
}

// unsetVariables removes the image's variables of these names, unless the plan sets them. To the engine, a bare name means that.
func (p *plan) unsetVariables(names []string) {
	for _, name := range names {
		isSet := slices.ContainsFunc(p.config.Env, func(entry string) bool { return strings.HasPrefix(entry, name+"=") })
		if !isSet {
			p.config.Env = append(p.config.Env, name)
		}
	}
}

// applyToMounts adds the options that o has for the planned mounts. Anonymous volumes are planned later, and read p.noCopy.
func (p *plan) applyToMounts(o api.ContainerOptions) {
	p.noCopy = o.NoCopy
	for i := range p.host.Mounts {
		m := &p.host.Mounts[i]
		switch {
		case m.Type == mount.TypeVolume && slices.Contains(o.NoCopy, m.Target):
			m.VolumeOptions = &mount.VolumeOptions{NoCopy: true}
		case m.Type == mount.TypeBind && o.Propagation[m.Target] != "":
			m.BindOptions = &mount.BindOptions{Propagation: mount.Propagation(o.Propagation[m.Target])}
		}
	}
}
