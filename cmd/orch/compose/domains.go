package compose

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

const domainsKey = "x-orch-domains"

// domainEntries returns the domains of the service as text. In a list in brackets, YAML ends an entry at a comma, so an option joins the
// entry before it.
func (p part) domainEntries() (entries []string) {
	list, ok := p.Extensions[domainsKey].([]any)
	if given := p.Extensions[domainsKey]; given != nil && !ok {
		list = []any{given}
	}
	for _, item := range list {
		entry := fmt.Sprint(item)
		var err error
		if mapping, ok := item.(map[string]any); ok {
			entry, err = domainText(mapping)
		}
		switch {
		case err != nil:
			p.refuse(p.at(domainsKey), "%s", err)
		case len(entries) > 0 && (slices.Contains(domainFlags, entry) || optionWithValue.MatchString(entry)):
			entries[len(entries)-1] += "," + entry
		default:
			entries = append(entries, entry)
		}
	}
	return entries
}

// domains sets the domains of the job, and warns of what suggests others.
func (p part) domains() {
	if entries := p.parseDomains(); entries == 0 {
		p.suggestDomain()
	}
	if slices.ContainsFunc(p.job.Domains, func(d api.Domain) bool { return d.ReachesTasks() && !d.Guarded() }) {
		p.warnOfAccessRules()
	}
}

// parseDomains sets the domains of the job, and returns how many the file lists. The option auth names a secret of the file, or else one
// of the cluster.
func (p part) parseDomains() int {
	entries := p.domainEntries()
	for _, entry := range entries {
		d, err := api.ParseDomain(entry)
		if err != nil {
			p.refuse(p.at(domainsKey), "%s", err)
			continue
		}
		d.Auth = cmp.Or(p.Project.Secrets[d.Auth].Name, d.Auth)
		p.job.Domains = append(p.job.Domains, d)
	}
	return len(entries)
}

// accessRule matches the labels by which Traefik or Caddy may keep clients out. Any middleware of a router counts, since it may be
// defined elsewhere.
var accessRule = regexp.MustCompile(`(?i)^traefik\.http\.routers\..+\.middlewares|` +
	`^traefik\.http\.middlewares\.[^.]+\.(\w+auth|ip\w+list)\.|^caddy.*[._](basic_?auth|forward_auth)`)

// warnOfAccessRules warns of a label that seems to guard the service, which its domains reach past any proxy.
func (p part) warnOfAccessRules() {
	const text = "requests for %s bypass the proxy that reads this label, so its login and access rules do not apply; " +
		"to protect the domain, add allow=, auth= or forward-auth="
	own := sorted(p.Labels)
	if i := slices.IndexFunc(own, accessRule.MatchString); i >= 0 {
		p.warn(p.at("labels", own[i]), text, domainsKey)
	}
	if p.Deploy == nil {
		return
	}
	deployed := sorted(p.Deploy.Labels)
	if i := slices.IndexFunc(deployed, accessRule.MatchString); i >= 0 {
		p.warn(p.at("deploy", "labels", deployed[i]), text, domainsKey)
	}
}

var optionWithValue = regexp.MustCompile(`^[a-z-]+=`)

// These find a name and a path in a rule of Traefik.
var (
	traefikHost = regexp.MustCompile("Host\\(`([^`]+)`")
	traefikPath = regexp.MustCompile("^[^&]*&&\\s*PathPrefix\\(`([^`]+)`")
)

// suggestDomain warns of labels for a reverse proxy that the file does not have, and names the key that does their work. They are not
// obeyed, since the access rules beside them would be dropped.
func (p part) suggestDomain() {
	for _, s := range p.Services {
		if slices.ContainsFunc(proxies, func(end string) bool { return strings.HasSuffix("/"+Repository(s.Image), end) }) {
			return
		}
	}
	var at, port string
	var names, entries []string
	for _, key := range sorted(p.Labels) {
		value := p.Labels[key]
		switch {
		case strings.HasPrefix(key, "traefik.http.routers.") && traefikHost.MatchString(value):
			at = cmp.Or(at, key)
			names = append(names, namesInRule(value)...)
		case key == "caddy":
			at = key
			names = append(names, strings.Fields(strings.ReplaceAll(value, ",", " "))...)
		case strings.HasPrefix(key, "traefik.http.services.") && strings.HasSuffix(key, ".server.port"):
			port = ":" + value
		}
	}
	for _, name := range names {
		if d, err := api.ParseDomain(name + port); err == nil && !slices.Contains(entries, d.String()) {
			entries = append(entries, d.String())
		}
	}
	if len(entries) > 0 {
		p.warn(p.at("labels", at), "only a proxy on the same node reads this label. To serve the domain over HTTPS on every node, "+
			"use %s: [%s]; logins and other rules in these labels will not apply", domainsKey, strings.Join(entries, ", "))
	}
}

// namesInRule returns the names in a rule of Traefik, each with the path that follows it in the rule, if any.
func namesInRule(rule string) (names []string) {
	for _, host := range traefikHost.FindAllStringSubmatchIndex(rule, -1) {
		name := rule[host[2]:host[3]]
		if path := traefikPath.FindStringSubmatch(rule[host[1]:]); path != nil {
			name += path[1]
		}
		names = append(names, name)
	}
	return names
}
