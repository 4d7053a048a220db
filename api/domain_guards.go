package api

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api/urlpath"
)

// Keywords that can be used instead of networks in [Domain.Allow].
const (
	AllowPrivate = "private" // RFC 1918, 100.64.0.0/10, and loopback, link-local and unique local addresses
	AllowAll     = "all"     // all clients: the domain is explicitly public, and inherits no access rules
)

// Guarded reports whether d has an access rule (a guard): an address allowlist, basic authentication or forward authentication.
func (d Domain) Guarded() bool { return d.limitsClients() || d.Auth != "" || d.ForwardAuth != "" }

func (d Domain) limitsClients() bool { return d.Allow != "" && d.Allow != AllowAll }

// AllowedNetworks returns Allow as network prefixes. An invalid entry yields a prefix that matches no address.
func (d Domain) AllowedNetworks() (out []netip.Prefix) {
	for _, item := range d.Allow.Items() {
		texts := []string{item}
		switch item {
		case AllowPrivate:
			texts = []string{
				"10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "127.0.0.0/8", "169.254.0.0/16",
				"::1", "fe80::/10", "fc00::/7",
			}
		case AllowAll:
			texts = []string{"0.0.0.0/0", "::/0"}
		}
		for _, text := range texts {
			out = append(out, parseNetwork(text))
		}
	}
	return out
}

// AuthService returns the parts of ForwardAuth. The path begins with a slash, and may have a query.
func (d Domain) AuthService() (name string, port int, path string) {
	address, path := cutPath(d.ForwardAuth)
	name, number, _ := strings.Cut(address, ":")
	return name, portNumber(number), cmp.Or(path, "/")
}

// HasPasswords reports whether a domain of j uses the named secret for basic authentication.
func (j Job) HasPasswords(secret string) bool {
	return slices.ContainsFunc(j.Domains, func(d Domain) bool { return d.Auth == secret })
}

func (d Domain) checkGuards() error {
	if len(d.Allow.Items()) > maxAllowed {
		return fmt.Errorf("allow= can be given at most %d times", maxAllowed)
	}
	for _, item := range d.Allow.Items() {
		if item != AllowPrivate && d.Allow != AllowAll && !parseNetwork(item).IsValid() {
			return fmt.Errorf("allow=%.60q: expected an address, a network such as 192.0.2.0/24, \"private\", or \"all\" on its own", item)
		}
	}
	if d.Auth != "" && !ValidSecretName(d.Auth) {
		return errors.New(
			"auth= must name a secret, not a file or password; to create the secret, run: htpasswd -nB USER | orch secret create NAME -")
	}
	return d.checkForwardAuth()
}

// AuthJob returns the job in jobs that ForwardAuth refers to, or nil. The project argument is the domain's project. A service in another
// project must be qualified with its project name, so that no other job can impersonate a missing service and admit clients.
func (d Domain) AuthJob(project string, jobs []*Job) *Job {
	if d.ForwardAuth == "" {
		return nil
	}

	name, _, _ := d.AuthService()
	short, in, _ := strings.Cut(name, ".")
	inProject := func(j *Job) bool { return cmp.Or(j.Project(), DefaultProject) == cmp.Or(in, project, DefaultProject) }
	isAlias := func(alias string) bool { return alias != "" && strings.ToLower(alias) == short }

	for _, means := range []func(*Job) bool{
		func(j *Job) bool { return inProject(j) && j.Name == short },
		func(j *Job) bool { return inProject(j) && j.NameInProject() == short },
		func(j *Job) bool {
			return inProject(j) && (slices.ContainsFunc(j.Aliases, isAlias) || isAlias(j.Hostname))
		},
		func(j *Job) bool { return j.Name == name && j.NameInProject() != name },
	} {
		if at := slices.IndexFunc(jobs, func(j *Job) bool { return j.Type != BatchJob && means(j) }); at >= 0 {
			return jobs[at]
		}
	}
	return nil
}

func (d Domain) checkForwardAuth() error {
	if d.ForwardAuth == "" {
		if d.AuthHeaders != "" || d.AuthPrefix != "" || d.AuthSignIn != "" {
			return errors.New("auth-header=, auth-prefix= and auth-signin= need forward-auth=")
		}
		return nil
	}
	name, port, path := d.AuthService()
	notInName := func(c rune) bool { return !strings.ContainsRune("abcdefghijklmnopqrstuvwxyz0123456789-_.", c) }
	switch {
	case name == "", strings.ContainsFunc(name, notInName), parseNetwork(name).IsValid(), port == 0, !validRequestURI(path):
		return errors.New(
			"forward-auth= must name a service in the cluster, without a scheme, such as authelia:9091/api/authz/forward-auth")
	case d.AuthPrefix != "" && (!validDomainPath(d.AuthPrefix) || strings.HasSuffix(d.AuthPrefix, "/") || urlpath.IsBelow(d.Path, d.AuthPrefix)):
		return errors.New("auth-prefix= must be a path such as /oauth2 that does not cover the domain's own path")
	case d.AuthSignIn != "" && !validRequestURI(d.AuthSignIn):
		return errors.New("auth-signin= needs a path such as /oauth2/sign_in")
	}
	return nil
}

// MatchDomain returns the domain that handles requests for a host name and path. The longest matching path wins. Wildcards are considered
// only if no domain has the exact name.
func MatchDomain(domains []Domain, name, path string) (best Domain, ok bool) {
	if !slices.ContainsFunc(domains, func(d Domain) bool { return d.Name == name }) {
		_, parent, _ := strings.Cut(name, ".")
		name = "*." + parent
	}
	for _, d := range domains {
		if d.Name == name && urlpath.IsBelow(path, d.Path) && (!ok || len(d.Path) > len(best.Path)) {
			best, ok = d, true
		}
	}
	return best, ok
}

// WithGuards returns d with the access rules of other. Each rule that other sets replaces d's rule of the same kind.
func (d Domain) WithGuards(other Domain) Domain {
	if other.limitsClients() {
		d.Allow = other.Allow
	}
	d.Auth = cmp.Or(other.Auth, d.Auth)
	if other.ForwardAuth != "" {
		d.ForwardAuth, d.AuthHeaders = other.ForwardAuth, other.AuthHeaders
		d.AuthPrefix, d.AuthSignIn = other.AuthPrefix, other.AuthSignIn
	}
	return d
}

// KeepGuards returns next with the access rules of current applied, so that any request that current denies is still denied. Rollbacks use
// it for the domains that they restore. If all routes in current other than redirects have access rules, a new route without rules inherits
// them from the first protected domain.
func KeepGuards(next, current []Domain) []Domain {
	next = withoutRevokedExceptions(next, current)
	if !slices.ContainsFunc(current, Domain.Guarded) {
		return next
	}
	var ofNewWays Domain
	if !slices.ContainsFunc(current, func(d Domain) bool { return !d.Redirects() && !d.inheriting(current).Guarded() }) {
		ofNewWays = current[slices.IndexFunc(current, Domain.Guarded)]
	}
	out := withGuardedNames(next, current)
	for i, d := range out {
		now, ok := MatchDomain(current, d.Name, d.Path)
		isNewWay := !ok || now.Redirects() && !now.Guarded()
		if isNewWay && !d.Redirects() && !d.Guarded() {
			now = ofNewWays
		}
		out[i] = d.WithGuards(now)
	}
	for _, guarded := range current {
		if guarded.Guarded() {
			out = keepGuardedPath(out, guarded, current)
		}
	}

	// A subpath needs the rules itself if next lacks the parent path from which it inherits them now.
	for i, d := range out {
		now, _ := MatchDomain(current, d.Name, d.Path)
		now = now.inheriting(current)
		if kept := d.inheriting(out); kept.WithGuards(now) != kept {
			out[i] = d.WithGuards(now)
		}
	}
	return out
}

// inheriting returns d with the access rules that it inherits from its parent paths among the domains of its job.
func (d Domain) inheriting(domains []Domain) Domain {
	for parent := d; parent.Path != "" && parent.Allow != AllowAll; {
		above := parent.Path[:max(0, strings.LastIndexByte(parent.Path, '/'))]
		parent, _ = MatchDomain(domains, d.Name, above)
		d = d.WithGuards(parent).WithGuards(d)
	}
	return d
}

// withoutRevokedExceptions returns next without allow=all on the paths that current serves without it. That option would override a
// private name or an inherited rule.
func withoutRevokedExceptions(next, current []Domain) []Domain {
	out := slices.Clone(next)
	for i, d := range next {
		if d.Allow != AllowAll {
			continue
		}
		if now, ok := MatchDomain(current, d.Name, d.Path); ok && now.Allow != AllowAll {
			out[i].Allow = ""
		}
	}
	return out
}

// withGuardedNames returns a copy of next with explicit domains for each host name that has an access rule in current and would otherwise
// be served by a wildcard.
func withGuardedNames(next, current []Domain) []Domain {
	out := slices.Clone(next)
	for _, now := range current {
		if !now.Guarded() || slices.ContainsFunc(out, func(d Domain) bool { return d.Name == now.Name }) {
			continue
		}
		_, parent, _ := strings.Cut(now.Name, ".")
		for _, d := range next {
			if d.Name == "*."+parent && d.Redirect != now.Name {
				d.Name = now.Name
				out = append(out, d)
			}
		}
	}
	return out
}

// keepGuardedPath adds guarded, an element of current, to next wherever a broader domain in next would receive its requests.
func keepGuardedPath(next []Domain, guarded Domain, current []Domain) []Domain {
	names := []string{guarded.Name}
	for _, d := range next {
		if !strings.HasPrefix(guarded.Name, "*.") {
			break
		}
		if now, _ := MatchDomain(current, d.Name, guarded.Path); now == guarded {
			names = append(names, d.Name)
		}
	}
	for _, name := range names {
		wider, ok := MatchDomain(next, name, guarded.Path)
		if !ok || wider.Name == name && wider.Path == guarded.Path {
			continue
		}
		kept := guarded.WithGuards(wider).WithGuards(guarded)
		kept.Name = name
		kept.Cert, kept.HTTP = wider.Cert, wider.HTTP
		if kept.ReachesTasks() && wider.ReachesTasks() { // the port and protocol must match the tasks of next
			kept.Port = wider.Port
			kept.H2C, kept.TLS = wider.H2C, wider.TLS
		}
		next = append(next, kept)
	}
	return next
}

// LabelGuardedPaths is the label that lists paths under a job's domains, such as "example.org/admin", that other services in its Compose
// file protect with access rules. The job never receives requests for these paths, even while the other service does not exist.
const LabelGuardedPaths = "orch.guarded-paths"

// GuardedPaths returns the names and paths that [LabelGuardedPaths] lists.
func (j Job) GuardedPaths() (paths []Domain) {
	for _, item := range j.listLabel(LabelGuardedPaths) {
		name, path := cutPath(item)
		paths = append(paths, Domain{Name: name, Path: path})
	}
	return paths
}

// AddGuardedPaths adds the name and path of each given domain to [LabelGuardedPaths], if j would otherwise receive its requests.
func (j *Job) AddGuardedPaths(guarded []Domain) {
	var items []string
	for _, d := range slices.Concat(j.GuardedPaths(), guarded) {
		if own, ok := MatchDomain(j.Domains, d.Name, d.Path); ok && own.Name == d.Name && own.Path != d.Path {
			items = append(items, d.Name+d.Path)
		}
	}
	if len(items) == 0 {
		return
	}

	slices.Sort(items)
	j.Labels = maps.Clone(mapOrEmpty(j.Labels))
	j.setListLabel(LabelGuardedPaths, slices.Compact(items))
}
