package compose

import (
	"maps"
	"regexp"
	"slices"
	"strings"
)

// These programs ask the Docker engine for containers. The names are the ends of those of their images.
var (
	replacers = []string{"/watchtower", "/ouroboros"}
	restarter = "/autoheal"
	proxies   = []string{"traefik", "/nginx-proxy", "/caddy-docker-proxy"}
)

// forProxy finds the labels and variables by which these proxies know the services that they pass requests to.
var forProxy = regexp.MustCompile(`^(traefik\.|caddy(_\d+)?(\.|$)|VIRTUAL_HOST$)`)

// neighbours warns of a service that works against orch, or that sees less of a cluster than its user expects.
func (p part) neighbours() {
	if !slices.Contains(p.job.Access().Needs(), "engine-socket") {
		return
	}
	is := func(end string) bool { return strings.HasSuffix("/"+Repository(p.Image), end) }
	switch {
	case slices.ContainsFunc(replacers, is):
		p.warn(p.at("image"), "it replaces containers, which orch then takes for failed ones: leave this service out, and get new images with orch deploy --pull")
	case is(restarter):
		p.warn(p.at("image"), "orch restarts unhealthy tasks itself: leave this service out")
	case slices.ContainsFunc(proxies, is):
		if p.made.Finds = p.found(); len(p.made.Finds) > 0 {
			return
		}
		p.warn(p.at("image"), "it finds only the containers of its own machine. For those on others, write their names into its configuration, as in http://web:80")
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

// found returns the services that a proxy finds. If one of them or the proxy runs on all machines, it returns none.
func (p part) found() (names []string) {
	for _, name := range p.ServiceNames() {
		s := p.Services[name]
		if name != p.Name && !slices.ContainsFunc(slices.Concat(slices.Collect(maps.Keys(s.Labels)), slices.Collect(maps.Keys(s.Environment))), forProxy.MatchString) {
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
