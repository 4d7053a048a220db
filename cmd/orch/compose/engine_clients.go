package compose

import (
	"maps"
	"regexp"
	"slices"
	"strings"
)

// The suffixes of the image names of well-known programs that ask the Docker engine for containers.
var (
	replacers = []string{"/watchtower", "/ouroboros"}
	restarter = "/autoheal"
	proxies   = []string{"traefik", "/nginx-proxy", "/caddy-docker-proxy"}
)

// forProxy matches the labels and variables by which Traefik, caddy-docker-proxy and nginx-proxy find the services that they
// pass requests to.
var forProxy = regexp.MustCompile(`^(traefik\.|caddy(_\d+)?(\.|$)|VIRTUAL_HOST$)`)

// checkEngineClient looks at a service that mounts the socket of the Docker engine. It warns if that replaces or restarts
// containers behind the back of orch. For a reverse proxy it notes the services that it must run beside, or warns that it sees
// only its own machine.
func (p part) checkEngineClient() {
	if !slices.Contains(p.job.Access().Needs(), "engine-socket") {
		return
	}
	is := func(end string) bool { return strings.HasSuffix("/"+Repository(p.Image), end) }
	switch {
	case slices.ContainsFunc(replacers, is):
		p.warn(p.at("image"),
			"this image replaces containers, and orch counts each replacement as a failure. Remove the service, and update images with: orch deploy --pull")
	case is(restarter):
		p.warn(p.at("image"), "orch restarts unhealthy tasks itself: remove this service")
	case slices.ContainsFunc(proxies, is):
		p.made.Finds = p.proxiedServices()
		if len(p.made.Finds) > 0 {
			return
		}
		p.warn(p.at("image"), "this proxy only discovers containers on its own node; "+
			"add services on other nodes to its configuration by name, such as http://web:80")
	default:
		p.warnOfNamedNetwork()
	}
}

// warnOfNamedNetwork warns if a client of the engine seems to start containers on a network of the file, as JupyterHub does. The signs
// are a network with a fixed name, or its name in the service's variables.
func (p part) warnOfNamedNetwork() {
	for _, key := range sorted(p.Networks) {
		network := p.Project.Networks[key]
		hasFixedName := !bool(network.External) && network.Name != p.Project.Name+"_"+key
		if hasFixedName || slices.Contains(slices.Collect(maps.Values(p.job.Env)), network.Name) {
			p.warn(p.at("networks"), "orch creates no Docker network named %s, so containers that this service starts through the "+
				"Docker socket cannot share it with the service; connect them through published ports", network.Name)
		}
	}
}

// Repository returns the name of an image without its tag and digest.
func Repository(image string) string {
	name, _, _ := strings.Cut(image, "@")
	if colon := strings.LastIndexByte(name, ':'); colon > strings.LastIndexByte(name, '/') {
		name = name[:colon]
	}
	return name
}

// proxiedServices returns the other services that have labels or variables for a reverse proxy, given that the service of p is
// one. It returns none if one of them, or the proxy, runs on all machines.
func (p part) proxiedServices() (names []string) {
	for _, name := range p.ServiceNames() {
		s := p.Services[name]
		if name != p.Name && !slices.ContainsFunc(slices.Concat(sorted(s.Labels), sorted(s.Environment)), forProxy.MatchString) {
			continue
		}
		if s.Deploy != nil && s.Deploy.Mode == "global" {
			return nil
		}
		if name != p.Name {
			names = append(names, name)
		}
	}
	return names
}
