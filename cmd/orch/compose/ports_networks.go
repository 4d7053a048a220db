package compose

// This file decides how the networks of a service restrict its ports.

import (
	"cmp"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// HostBindingOption is the driver option of a network with the address of published ports that name none. Despite its name, the address
// can be one of IPv6.
const HostBindingOption = "com.docker.network.bridge.host_binding_ipv4"

// A PortPolicy is what a network means for the ports of its services.
type PortPolicy struct {
	Internal bool   // no port is published through the network
	Address  string // see [HostBindingOption]; "" leaves the choice to the node
}

// recordHostBindings records in the job which of its networks have a default address in the files.
func (p part) recordHostBindings() {
	var bindings []string
	for _, key := range sorted(p.Networks) {
		network := p.Project.Networks[key]
		if address := network.DriverOpts[HostBindingOption]; address != "" {
			bindings = append(bindings, network.Name+"="+address)
		}
	}
	if len(bindings) > 0 {
		p.job.Labels[api.LabelHostBindings] = strings.Join(bindings, ",")
	}
}

// policyOf returns the policy of the network with that key in the files. A network can also be restricted where it was created: by another
// project, or in Docker.
func (p part) policyOf(key string) PortPolicy {
	network := p.Project.Networks[key]
	policy := p.deployed.InDocker[network.Name]
	policy.Address = cmp.Or(network.DriverOpts[HostBindingOption], policy.Address, api.HostBindingOf(network.Name, p.deployed.Others))

	marksInternal := func(job api.Job) bool {
		return job.Type != api.BatchJob && slices.Contains(job.InternalNetworks(), network.Name)
	}
	policy.Internal = policy.Internal || network.Internal || slices.ContainsFunc(p.deployed.Others, marksInternal)
	return policy
}

// outerNetworks returns the keys of the service's networks that are not internal.
func (p part) outerNetworks() []string {
	return slices.DeleteFunc(sorted(p.Networks), func(key string) bool { return p.policyOf(key).Internal })
}

func (p part) hasOnlyInternalNetworks() bool {
	return len(p.Networks) > 0 && len(p.outerNetworks()) == 0
}

// hostBinding returns the address of the service's ports that name none, or "". Docker takes it from the network of the default gateway:
// the one with the highest gw_priority, then one with IPv6, then the first by name.
func (p part) hostBinding() string {
	keys := p.outerNetworks()
	if len(keys) == 0 {
		return ""
	}

	priority := func(key string) int {
		if attachment := p.Networks[key]; attachment != nil {
			return attachment.GatewayPriority
		}
		return 0
	}
	families := func(key string) int {
		if ipv6 := p.Project.Networks[key].EnableIPv6; ipv6 != nil && *ipv6 {
			return 2
		}
		return 1
	}
	gateway := slices.MinFunc(keys, func(a, b string) int {
		byName := cmp.Compare(p.Project.Networks[a].Name, p.Project.Networks[b].Name)
		return cmp.Or(cmp.Compare(priority(b), priority(a)), cmp.Compare(families(b), families(a)), byName)
	})
	return p.policyOf(gateway).Address
}

// ExternalNetworksWithPorts returns the names of the external networks of the services that publish ports.
func (p *Project) ExternalNetworksWithPorts() (names []string) {
	for _, s := range p.Services {
		for key := range s.Networks {
			if network := p.Networks[key]; network.External && len(s.Ports) > 0 {
				names = append(names, network.Name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// ignoredDriverOptions returns the paths of the driver_opts of each network that has other options than [HostBindingOption].
func (p *Project) ignoredDriverOptions() (paths [][]string) {
	for _, name := range p.NetworkNames() {
		for _, option := range sorted(p.Networks[name].DriverOpts) {
			if option != HostBindingOption {
				paths = append(paths, []string{"networks", name, "driver_opts"})
				break
			}
		}
	}
	return paths
}
