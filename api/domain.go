package api

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// The ports on which every node serves domains.
const (
	HTTPPort  = 80
	HTTPSPort = 443
)

// MaxDomains is the maximum number of domains in a job.
const MaxDomains = 1000

// A Domain routes HTTP requests for a host name to a job's tasks. Every node serves the domain.
type Domain struct {
	Name string `json:"name"` // the host name, such as "shop.example.org"; in "*.example.org", the wildcard matches one label
	// Path restricts the route to this path and its subpaths. If several paths of a host name match a request, the longest wins.
	Path string `json:"path,omitempty"`
	Port int    `json:"port,omitempty"` // the task port; 0 means 80 if the tasks listen on it, and otherwise their lowest port
	// Cert names a secret that contains a PEM-encoded certificate chain and key. If it is empty, orch obtains a certificate.
	Cert     string `json:"cert,omitempty"`
	HTTP     bool   `json:"http,omitempty"`     // serve the domain without TLS, on port 80 only
	H2C      bool   `json:"h2c,omitempty"`      // connect to the tasks using HTTP/2 without TLS, for example for gRPC
	Redirect string `json:"redirect,omitempty"` // a host name to redirect clients to, keeping the path and query
	// RedirectPath replaces Path in the redirect URL. If Redirect is empty, the redirect keeps the host name.
	RedirectPath string `json:"redirect_path,omitempty"`
	// To is the URL of a server outside the cluster to proxy requests to, even while the job has no tasks. Only an admin can set it.
	To      string     `json:"to,omitempty"`
	TLS     bool       `json:"tls,omitempty"`     // connect to the tasks or the To server over TLS, without verifying the certificate
	Strip   bool       `json:"strip,omitempty"`   // strip Path from the request path, and send it in X-Forwarded-Prefix
	Sticky  bool       `json:"sticky,omitempty"`  // use a cookie to route each client to the same task
	Headers StringList `json:"headers,omitempty"` // headers to set in every response, as "NAME:VALUE"; an empty value removes one

	// Allow lists the allowed clients: IP addresses, networks such as "192.0.2.0/24", "private", or "all" on its own. Only "all" opens a
	// private name to the internet, exempts a path from the rules of its parent paths, or replaces the last access rule of a path.
	Allow StringList `json:"allow,omitempty"`
	// Auth names a secret that contains the users for basic authentication, in the format of htpasswd -B. The secret's current value is
	// always used.
	Auth string `json:"auth,omitempty"`
	// ForwardAuth is the authentication service, as SERVICE:PORT/PATH. It is called before each request to allow or deny the client.
	ForwardAuth string `json:"forward_auth,omitempty"`
	// AuthHeaders lists additional headers to pass from the authentication service's response to the tasks. Clients cannot set them.
	AuthHeaders StringList `json:"auth_headers,omitempty"`
	AuthPrefix  string     `json:"auth_prefix,omitempty"` // a path that is routed to the authentication service without a login
	AuthSignIn  string     `json:"auth_signin,omitempty"` // the path to redirect clients to if the authentication service returns 401
}

const domainForm = "NAME[/PATH][:PORT][,OPTION]"

// ParseDomain parses and validates NAME[/PATH][:PORT][,OPTION]..., such as "wiki.lan:3000,allow=private". An option that contains a comma
// or a quote must be quoted as in CSV.
func ParseDomain(s string) (Domain, error) {
	d, err := parseDomain(strings.TrimSpace(s))
	if err == nil {
		err = d.check()
	}
	if err != nil {
		return Domain{}, fmt.Errorf("%.120q: %w", s, err)
	}
	return d.spec(), nil
}

func parseDomain(s string) (d Domain, err error) {
	rest, options, hasOptions := strings.Cut(s, ",")
	if strings.Contains(rest, "://") {
		return d, errors.New("the name must not include a scheme: HTTPS is the default; for plain HTTP, use NAME,http")
	}
	rest = strings.TrimSpace(rest)
	if before, digits, found := strings.CutLast(rest, ":"); found {
		port, err := strconv.ParseUint(digits, 10, 16)
		if err != nil || port == 0 {
			return d, errors.New("the task port must come last and be from 1 to 65535: expected " + domainForm)
		}
		rest, d.Port = before, int(port)
	}
	d.Name, d.Path = cutPath(rest)
	if hasOptions {
		err = d.parseOptions(options)
	}
	return d, err
}

// String returns d in the form that [ParseDomain] reads.
func (d Domain) String() string {
	s := d.Name + d.Path
	if d.Port != 0 {
		s += ":" + strconv.Itoa(d.Port)
	}
	return strings.Join(append([]string{s}, d.Options()...), ",")
}

// spec returns d in canonical form: host names are lower case without a trailing dot, and the path has no trailing slash.
func (d Domain) spec() Domain {
	canonical := func(name string) string { return strings.TrimSuffix(strings.ToLower(name), ".") }
	d.Name = canonical(d.Name)
	d.Redirect = canonical(d.Redirect)
	d.Path = strings.TrimRight(d.Path, "/")
	d.AuthPrefix = cmp.Or(strings.TrimRight(d.AuthPrefix, "/"), d.AuthPrefix)
	d.Headers = NewStringList(appendSpecs(nil, d.Headers.Items(), headerSpec)...)
	return d
}

// PrivateDomains returns the domain suffixes that are used only in private networks. The cluster signs certificates for such names itself.
func PrivateDomains() []string { return []string{"home.arpa", "internal", "lan", "localhost"} }

// CertificateSource identifies where a domain's certificate comes from.
type CertificateSource string

// Values of [CertificateSource].
const (
	SourceAuthority CertificateSource = "authority" // orch orders and renews the certificate through ACME
	SourceSecret    CertificateSource = "secret"    // the certificate is stored in a secret
	SourceCluster   CertificateSource = "cluster"   // the cluster signs the certificate, because the domain is private
	SourceNone      CertificateSource = "none"      // the domain is served without TLS
)

// Source returns where the certificate of d comes from.
func (d Domain) Source() CertificateSource {
	switch {
	case d.HTTP:
		return SourceNone
	case d.Cert != "":
		return SourceSecret
	case slices.ContainsFunc(PrivateDomains(), func(end string) bool { return strings.HasSuffix("."+d.Name, "."+end) }):
		return SourceCluster
	}
	return SourceAuthority
}

// check returns the first validation error of d, or nil.
func (d Domain) check() error {
	d = d.spec()
	if err := checkDomainName(d.Name); err != nil {
		return err
	}
	switch {
	case d.Path != "" && !validDomainPath(d.Path):
		return errors.New(`the path is a prefix: it must begin with /, have at most 256 bytes, and contain no spaces or any of *?#%,:\`)
	case d.Port < 0 || d.Port > 65535:
		return errors.New("the port must be from 1 to 65535")
	}
	return cmp.Or(d.checkRedirect(), d.checkServer(), d.checkHeaders(), d.checkGuards(), d.checkCertificate())
}

func validDomainPath(path string) bool {
	forbidden := func(c rune) bool { return c <= ' ' || c == 0x7f || strings.ContainsRune(`*?#%,:\`, c) }
	return strings.HasPrefix(path, "/") && len(path) <= 256 && !strings.ContainsFunc(path, forbidden)
}

// checkCertificate returns an error if no certificate can be obtained for d. d must be canonical and have a valid name.
func (d Domain) checkCertificate() error {
	switch {
	case d.Cert != "" && !ValidSecretName(d.Cert):
		return errors.New(
			"cert= must name a secret, not a file; to create a secret from the chain and key, run: orch secret create NAME FILE")
	case d.Cert != "" && d.HTTP:
		return errors.New("the options http and cert cannot be combined")
	case d.Source() == SourceAuthority && d.Name[0] == '*':
		return errors.New("orch cannot order a certificate for a wildcard: bring your own with cert=SECRET")
	case d.Source() == SourceAuthority && (!strings.Contains(d.Name, ".") || strings.HasSuffix(d.Name, ".local")):
		return errors.New(
			"no certificate authority issues certificates for this name: use a .lan or .internal name, or add ,http or ,cert=SECRET")
	}
	return nil
}

// checkDomainName returns an error unless name is a host name in lower case, which may begin with "*.".
func checkDomainName(name string) error {
	if _, err := netip.ParseAddr(name); err == nil {
		return errors.New("a domain cannot be an IP address: use a name or an ingress port")
	}
	if strings.ContainsFunc(name, func(c rune) bool { return c > 0x7f }) {
		return errors.New("a non-ASCII name must be written in Punycode (xn--)")
	}
	for label := range strings.SplitSeq(strings.TrimPrefix(name, "*."), ".") {
		if !validDNSLabel(label) || len(name) > 253 {
			return errors.New("the name must consist of letters, digits and hyphens, separated by dots: expected " + domainForm)
		}
	}
	return nil
}

// validDNSLabel reports whether label is a valid lowercase DNS label.
func validDNSLabel(label string) bool {
	if label == "" || len(label) > 63 {
		return false
	}
	forbidden := func(c rune) bool { return !strings.ContainsRune("abcdefghijklmnopqrstuvwxyz0123456789-", c) }
	return !strings.ContainsFunc(label, forbidden) && label[0] != '-' && label[len(label)-1] != '-'
}

// ValidDomainName reports whether s is a valid domain name in the canonical form that the cluster stores.
func ValidDomainName(s string) bool { return checkDomainName(s) == nil }

func (j Job) validateDomains(bad *fieldErrors) {
	bad.atMost("domains", len(j.Domains), MaxDomains)
	if len(j.Domains) > 0 && j.Type == BatchJob {
		bad.add("domains", "a batch job cannot have domains")
	}
	for _, port := range j.DomainPorts() {
		if slices.ContainsFunc(j.Ports, func(p Port) bool { return p.Published == port && p.Protocol != "udp" }) {
			bad.add("domains", "port %d is required for domains on all nodes: remove it from the job's published ports", port)
		}
	}
	first, paths := map[string]Domain{}, map[string]Domain{}
	for i, d := range j.Domains {
		at, d := "domains/"+strconv.Itoa(i), d.spec()
		first[d.Name] = cmp.Or(first[d.Name], d)
		err, f := d.check(), first[d.Name]
		switch {
		case err != nil:
			bad.add(at, "%s", err)
		case paths[d.Name+d.Path].Name != "":
			bad.add(at, "%s is given twice", d.Name+d.Path)
		case f.HTTP != d.HTTP || f.Cert != d.Cert:
			bad.add(at, "all paths of domain %s must have the same cert and http options", d.Name)
		case d.Redirects() && paths[d.redirectTarget()].redirectTarget() == d.Name+d.Path:
			bad.add(at, "domains %s and %s redirect to each other", d.Name+d.Path, d.redirectTarget())
		}
		paths[d.Name+d.Path] = d
	}
}

// HasDomain reports whether j has a domain of that name, with any path.
func (j Job) HasDomain(name string) bool {
	return slices.ContainsFunc(j.Domains, func(d Domain) bool { return d.Name == name })
}

// HasCertificate reports whether a domain of j uses the named secret as its certificate.
func (j Job) HasCertificate(secret string) bool {
	return slices.ContainsFunc(j.Domains, func(d Domain) bool { return d.Cert == secret })
}

// DomainPorts returns the ports that all nodes open for the domains of j, ascending.
func (j Job) DomainPorts() []int {
	switch {
	case len(j.Domains) == 0:
		return nil
	case slices.ContainsFunc(j.Domains, func(d Domain) bool { return !d.HTTP }):
		return []int{HTTPPort, HTTPSPort}
	}
	return []int{HTTPPort}
}

// MayServe returns a Forbidden error unless t is allowed to assign the named domain to jobs.
func (t Token) MayServe(name string) error {
	if t.Role == AdminRole || slices.ContainsFunc(t.Domains, func(pattern string) bool {
		return pattern == name || strings.HasPrefix(pattern, "*.") && strings.HasSuffix(name, pattern[1:])
	}) {
		return nil
	}
	return Errorf(Forbidden, "token %s is not allowed to use domain %s", t.Name, name).
		WithHint("unless another project owns the domain, an admin can add it to the job or create a token with --domain '%s'", name)
}
