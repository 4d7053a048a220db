package compose

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/exitae337/orchestergo/api"
)

// hostname sets the host name of the containers, unless it is a template of Swarm.
func (p part) hostname() {
	if swarmTemplate.MatchString(p.Hostname) {
		p.warn(p.at("hostname"), "ignored: templates are not supported; use the variables ORCH_NODE, ORCH_JOB and ORCH_INDEX")
		return
	}
	p.job.Hostname = p.Hostname
}

// containerLabels sets the labels of the containers, and warns of those with which a Swarm tool would start the service.
func (p part) containerLabels() {
	p.job.ContainerLabels = p.Labels

	const label = "swarm.cronjob.schedule"
	at, schedule := p.at("labels", label), p.Labels[label]
	if p.Deploy != nil && p.Deploy.Labels[label] != "" {
		at, schedule = p.at("deploy", "labels", label), p.Deploy.Labels[label]
	}
	if schedule != "" && p.job.Schedule == "" {
		p.warn(at, "swarm-cronjob cannot start this service; use x-orch-schedule with five cron fields, and remove replicas: 0")
	}
}

// extraHosts sets the names that the containers can look up besides those of the DNS, sorted by name.
func (p part) extraHosts() {
	for _, host := range sorted(p.ExtraHosts) {
		for _, address := range p.ExtraHosts[host] {
			p.job.ExtraHosts = append(p.job.ExtraHosts, host+":"+address)
		}
	}
}

// ulimits sets the ulimits of the containers.
func (p part) ulimits() {
	for name, l := range p.Ulimits {
		if p.job.Ulimits == nil {
			p.job.Ulimits = map[string]api.Ulimit{}
		}
		soft, hard := softAndHard(l)
		p.job.Ulimits[name] = api.Ulimit{Soft: soft, Hard: hard}
	}
}

// logging sets the log driver of the containers and its options, or refuses that driver.
func (p part) logging() {
	if l := p.Logging; l != nil {
		var ok bool
		p.job.Logging, ok = Logging(l.Driver, l.Options)
		if !ok {
			p.refuse(p.at("logging", "driver"), RefusedLogDriver)
		}
	}
}

// softAndHard returns the soft and the hard limit of a ulimit, which Compose can also write as a single number.
func softAndHard(l *types.UlimitsConfig) (soft, hard int64) {
	if l.Single != 0 {
		return int64(l.Single), int64(l.Single)
	}
	return int64(l.Soft), int64(l.Hard)
}

// confinement applies security_opt, network_mode, pid and ipc, and refuses volumes_from for a container.
func (p part) confinement() {
	for i, option := range p.SecurityOpt {
		if gain, known := api.ParseSecurityOpt(option); known {
			p.job.NewPrivileges = gain
		} else if IsSecurityProfile(option) {
			p.refuse(p.at("security_opt", fmt.Sprint(i)), RefusedProfile)
		} else {
			p.warn(p.at("security_opt", fmt.Sprint(i)), "%s", SecurityOptWarning(option, "privileged: true"))
		}
	}
	for i, from := range p.VolumesFrom {
		if strings.HasPrefix(from, "container:") {
			p.refuse(p.at("volumes_from", fmt.Sprint(i)), "not supported: specify the container's service, or mount its volumes directly")
		}
	}
	for _, n := range []struct {
		key, value, name string
		usual            []string // what changes nothing
	}{
		{"network_mode", p.joinNetworkOwner(), "network", []string{"", "bridge", "default"}},
		{"pid", p.Pid, "pid", []string{""}},
		{"ipc", p.Ipc, "ipc", []string{"", "private", "shareable"}},
	} {
		switch {
		case n.value == "host":
			p.job.HostNamespaces = append(p.job.HostNamespaces, n.name)
		case n.value == "none" && n.name == "network":
			p.job.NetworkMode = "none"
		case !slices.Contains(n.usual, n.value):
			p.refuse(p.at(n.key), "%s is not supported: tasks can only share this namespace with the host", n.value)
		}
	}
}

// joinNetworkOwner makes the job a sidecar of another one if network_mode is service:NAME or container:NAME, and returns "".
// Otherwise it returns network_mode as it is. A container outside the project is taken for the job of the same name.
func (p part) joinNetworkOwner() string {
	if name, ok := strings.CutPrefix(p.NetworkMode, types.ServicePrefix); ok {
		p.job.NetworkMode = "job:" + JobName(p.Project.Name, name)
		return ""
	}
	if name, ok := strings.CutPrefix(p.NetworkMode, types.ContainerPrefix); ok {
		p.job.NetworkMode = "job:" + strings.ToLower(name)
		return ""
	}
	return p.NetworkMode
}

// resolveNetworkOwners rewrites network_mode: container:NAME to service:SERVICE where NAME is the container_name of a service
// in the project, and makes the sidecar depend on that service. It leaves out cases that would make a cycle.
func (m *maker) resolveNetworkOwners() {
	for _, name := range m.ServiceNames() {
		s := m.Services[name]
		container, ok := strings.CutPrefix(s.NetworkMode, types.ContainerPrefix)
		for _, owner := range m.ServiceNames() {
			if !ok || m.Services[owner].ContainerName != container || m.dependsOn(owner, name) {
				continue
			}
			s.NetworkMode = types.ServicePrefix + owner
			s.DependsOn = maps.Clone(s.DependsOn)
			if s.DependsOn == nil {
				s.DependsOn = types.DependsOnConfig{}
			}
			if _, has := s.DependsOn[owner]; !has {
				s.DependsOn[owner] = types.ServiceDependency{Condition: types.ServiceConditionStarted, Required: true}
			}
			m.Services[name] = s
		}
	}
}

// dependsOn reports whether service is other, or depends on it directly or indirectly.
func (m *maker) dependsOn(service, other string) bool {
	return service == other ||
		slices.ContainsFunc(sorted(m.Services[service].DependsOn), func(name string) bool { return m.dependsOn(name, other) })
}

// networkMode returns the network mode of a service. Files for Swarm write host and none as networks that
// exist outside the project.
func (m *maker) networkMode(c types.ServiceConfig) string {
	for name := range c.Networks {
		if n := m.Networks[name]; bool(n.External) && (n.Name == "host" || n.Name == "none") {
			return n.Name
		}
	}
	return c.NetworkMode
}

// networks stores the names of the networks of the service in the labels of its job, unless it has only the default network of
// its project. It also stores which of them are internal.
func (p part) networks() {
	var names, internal []string
	for _, key := range sorted(p.Networks) {
		network := p.Project.Networks[key]
		names = append(names, network.Name)
		if network.Internal {
			internal = append(internal, network.Name)
		}
	}
	p.job.SetInternalNetworks(internal)
	slices.Sort(names)
	if !slices.Equal(names, p.job.Networks()) {
		p.job.SetNetworks(names)
	}
}

// aliases returns the other names by which services reach this one, sorted: its container_name, its aliases on networks, those
// in the links of other services, and its own name if the name of the job spells that differently.
func (p part) aliases() []string {
	known := func(name string) bool { return p.Project.Name+"-"+strings.ToLower(name) == p.job.Name }
	names := []string{p.ContainerName}
	if !known(p.Name) { // as web.old, whose job is shop-web-old
		names = append(names, strings.ToLower(p.Name))
	}
	for _, network := range sorted(p.Networks) {
		if n := p.Networks[network]; n != nil {
			names = append(names, n.Aliases...)
		}
	}
	for _, other := range p.ServiceNames() {
		for _, link := range p.Services[other].Links {
			if service, alias, renamed := strings.Cut(link, ":"); renamed && service == p.Name {
				names = append(names, alias)
			}
		}
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == "" || name == p.Name && known(name) })
}
