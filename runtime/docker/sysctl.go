package docker

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/versions"
)

// interfaceSysctl matches the sysctls of a container's first network interface.
var interfaceSysctl = regexp.MustCompile(`^(net\.[^.]+\.[^.]+)\.eth0\.(.+)$`)

// splitSysctls separates the sysctls of eth0 from the others, and returns them as the driver options of its endpoint. Engines want them
// there since version 1.46 of their API, and Docker 28 refuses them elsewhere. For an older api it separates nothing.
func splitSysctls(sysctls map[string]string, api string) (others, driverOptions map[string]string) {
	if versions.LessThan(api, "1.46") {
		return sysctls, nil
	}

	others = maps.Clone(sysctls)
	var moved []string
	for _, name := range slices.Sorted(maps.Keys(sysctls)) {
		if m := interfaceSysctl.FindStringSubmatch(name); m != nil {
			moved = append(moved, m[1]+".IFNAME."+m[2]+"="+sysctls[name])
			delete(others, name)
		}
	}

	if len(moved) == 0 {
		return others, nil
	}
	return others, map[string]string{"com.docker.network.endpoint.sysctls": strings.Join(moved, ",")}
}

// endpointSysctls returns the sysctls that stay in the host configuration of the planned container, and the network configuration with
// those of its interface. That is nil if there are none.
func (p *plan) endpointSysctls(api string) (map[string]string, *network.NetworkingConfig) {
	mode := p.host.NetworkMode
	others, options := splitSysctls(p.host.Sysctls, api)
	if options == nil || !mode.IsPrivate() || mode.IsNone() { // without an endpoint of its own, the engine reports what is wrong
		return p.host.Sysctls, nil
	}

	name := mode.NetworkName()
	if name == "" || mode.IsDefault() {
		name = network.NetworkBridge
	}
	return others, &network.NetworkingConfig{EndpointsConfig: map[string]*network.EndpointSettings{name: {DriverOpts: options}}}
}
