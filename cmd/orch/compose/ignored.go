package compose

import (
	"slices"
	"strconv"
)

// blockingOptions are the options of a bridge network that keep traffic from passing if they are false.
var blockingOptions = []string{"com.docker.network.bridge.enable_icc", "com.docker.network.bridge.enable_ip_masquerade"}

// refuseNetworkOptions refuses the settings that would hide the service on one of its networks, or block the traffic there.
func (p part) refuseNetworkOptions() {
	for _, name := range sorted(p.Networks) {
		if !p.Networks[name].ServiceNameAliasEnabled() {
			p.refuse(p.at("networks", name, "use_service_name_alias"), "not supported: a service is always reachable by its name")
		}
		if !p.isFirstUserOf(name) {
			continue
		}

		network := p.Project.Networks[name]
		if enabled := network.EnableIPv4; enabled != nil && !*enabled {
			p.refuse([]string{"networks", name, "enable_ipv4"}, "not supported: tasks always have IPv4")
		}
		for _, option := range blockingOptions {
			if allows, err := strconv.ParseBool(network.DriverOpts[option]); err == nil && !allows {
				p.refuse([]string{"networks", name, "driver_opts", option},
					"not supported: to block traffic, use separate or internal networks, and run: orch network isolate")
			}
		}
	}
}

// isFirstUserOf reports whether no service with an earlier name is on the network. A network is refused once, not for each service.
func (p part) isFirstUserOf(network string) bool {
	return !slices.ContainsFunc(p.ServiceNames(), func(other string) bool {
		_, uses := p.Services[other].Networks[network]
		return uses && other < p.Name
	})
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
