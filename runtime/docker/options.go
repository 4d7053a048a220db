package docker

import (
	"maps"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/container"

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
	log := container.LogConfig{Type: o.Logging.Driver, Config: maps.Clone(o.Logging.Options)}
	if limits := missingLimits(log); limits.Type != "" {
		maps.Copy(limits.Config, log.Config)
		log = limits
	}
	p.host.LogConfig = log
}
