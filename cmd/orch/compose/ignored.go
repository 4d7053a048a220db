package compose

import (
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
)

// restartDependencies returns the paths of each "restart: true" below depends_on. It leaves out those that compose-go has added for
// a link or a shared namespace, and that for the owner of a service's network, with which the service does restart.
func (p *Project) restartDependencies() (paths [][]string) {
	for _, name := range p.ServiceNames() {
		s := p.Services[name]
		for _, other := range sorted(s.DependsOn) {
			if !s.DependsOn[other].Restart || s.NetworkMode == types.ServicePrefix+other {
				continue
			}
			isLinked := slices.ContainsFunc(s.Links, func(link string) bool { return strings.HasPrefix(link+":", other+":") })
			isImplied := isLinked || slices.Contains([]string{s.Ipc, s.Pid, s.Uts}, types.ServicePrefix+other)
			if path := []string{"services", name, "depends_on", other, "restart"}; !isImplied || p.has(path) {
				paths = append(paths, path)
			}
		}
	}
	return paths
}

// hiddenNames returns the paths of each "use_service_name_alias: false".
func (p *Project) hiddenNames() (paths [][]string) {
	for _, name := range p.ServiceNames() {
		networks := p.Services[name].Networks
		for _, network := range sorted(networks) {
			if !networks[network].ServiceNameAliasEnabled() {
				paths = append(paths, []string{"services", name, "networks", network, "use_service_name_alias"})
			}
		}
	}
	return paths
}

// networksWithoutIPv4 returns the paths of each "enable_ipv4: false".
func (p *Project) networksWithoutIPv4() (paths [][]string) {
	for _, name := range p.NetworkNames() {
		if enabled := p.Networks[name].EnableIPv4; enabled != nil && !*enabled {
			paths = append(paths, []string{"networks", name, "enable_ipv4"})
		}
	}
	return paths
}

// uncloudPorts returns the paths of each x-ports, except in services that already have x-orch-domains.
func (p *Project) uncloudPorts() (paths [][]string) {
	for _, name := range p.ServiceNames() {
		s := p.Services[name]
		if s.Extensions["x-ports"] != nil && s.Extensions["x-orch-domains"] == nil {
			paths = append(paths, []string{"services", name, "x-ports"})
		}
	}
	return paths
}
