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

// MaxDomains is how many domains a job can have.
const MaxDomains = 1000

// A Domain has every node pass the HTTP requests for a name to the tasks of a job.
type Domain struct {
	Name string `json:"name"` // such as "shop.example.org"; "*.example.org" stands for any one label
	// Path selects the requests for that path and those below it. Of the paths of a name, the longest wins.
	Path string `json:"path,omitempty"`
	Port int    `json:"port,omitempty"` // of the tasks; 0 is 80 if they listen there, or else their lowest port
	// Cert names a secret with the chain and the key of a certificate, in PEM. Without it, orch gets a certificate.
	Cert     string `json:"cert,omitempty"`
	HTTP     bool   `json:"http,omitempty"`     // the name is served without TLS, on port 80 alone
	H2C      bool   `json:"h2c,omitempty"`      // the tasks speak HTTP/2 without TLS, as for gRPC
	Redirect string `json:"redirect,omitempty"` // a name to which clients are sent instead, with the same path and query
	// RedirectPath takes the place of Path in the address to which clients are sent. Without Redirect, they stay at the name.
	RedirectPath string `json:"redirect_path,omitempty"`
	// To is the URL of a server outside the cluster that gets the requests, also while the job has no tasks. Only an admin can set it.
	To      string     `json:"to,omitempty"`
	TLS     bool       `json:"tls,omitempty"`     // the tasks, or the server of To, speak TLS with a certificate that is not verified
	Strip   bool       `json:"strip,omitempty"`   // Path is cut off, and passed in X-Forwarded-Prefix
	Sticky  bool       `json:"sticky,omitempty"`  // a cookie keeps a client with its task
	Headers StringList `json:"headers,omitempty"` // set in each answer, as "NAME:VALUE"; an empty value deletes the header

	// Allow lists the clients that get in: addresses, networks such as "192.0.2.0/24", "private", or only "all".
	Allow StringList `json:"allow,omitempty"`
	// Auth names a secret with the users of basic authentication, as htpasswd -B writes them. Its current value counts.
	Auth string `json:"auth,omitempty"`
	// ForwardAuth is SERVICE:PORT/PATH, which is asked before each request whether the client gets in.
	ForwardAuth string `json:"forward_auth,omitempty"`
	// AuthHeaders names more headers of that service's answer that the tasks get. Clients cannot send them.
	AuthHeaders StringList `json:"auth_headers,omitempty"`
	AuthPrefix  string     `json:"auth_prefix,omitempty"` // a path of the name that leads to that service without a login
	AuthSignIn  string     `json:"auth_signin,omitempty"` // a path to which clients are sent if that service answers with 401
}

const domainForm = "NAME[/PATH][:PORT][,OPTION]"

// ParseDomain parses NAME[/PATH][:PORT][,OPTION]..., such as "wiki.lan:3000,allow=private". An option with a comma or a quote is
// quoted as in CSV. The result is valid.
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
	if at := strings.LastIndexByte(rest, ':'); at >= 0 {
		port, err := strconv.ParseUint(rest[at+1:], 10, 16)
		if err != nil || port == 0 {
			return d, errors.New("the task port must come last and be from 1 to 65535: expected " + domainForm)
		}
		rest, d.Port = rest[:at], int(port)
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

// spec returns d with its names as DNS compares them, and its path without a slash at the end.
func (d Domain) spec() Domain {
	canonical := func(name string) string { return strings.TrimSuffix(strings.ToLower(name), ".") }
	d.Name = canonical(d.Name)
	d.Redirect = canonical(d.Redirect)
	d.Path = strings.TrimRight(d.Path, "/")
	d.AuthPrefix = cmp.Or(strings.TrimRight(d.AuthPrefix, "/"), d.AuthPrefix)
	d.Headers = NewStringList(appendSpecs(nil, d.Headers.Items(), headerSpec)...)
	return d
}

// PrivateDomains returns the domains that exist only in private networks. The cluster itself signs certificates for names in them.
func PrivateDomains() []string { return []string{"home.arpa", "internal", "lan", "localhost"} }

// CertificateSource says where the certificate of a name comes from.
type CertificateSource string

// The sources of certificates.
const (
	SourceAuthority CertificateSource = "authority" // orch orders and renews it by ACME
	SourceSecret    CertificateSource = "secret"    // it is in a secret
	SourceCluster   CertificateSource = "cluster"   // the cluster signs it, since the name is private
	SourceNone      CertificateSource = "none"      // the name is served without TLS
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

// check returns the first thing that is wrong with d.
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

// checkCertificate returns an error if d, which is canonical and has a valid name, cannot get its certificate.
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

// validDNSLabel reports whether label can stand between the dots of a host name in lower case.
func validDNSLabel(label string) bool {
	if label == "" || len(label) > 63 {
		return false
	}
	forbidden := func(c rune) bool { return !strings.ContainsRune("abcdefghijklmnopqrstuvwxyz0123456789-", c) }
	return !strings.ContainsFunc(label, forbidden) && label[0] != '-' && label[len(label)-1] != '-'
}

// ValidDomainName reports whether s is the name of a domain as the cluster stores it.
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

// HasCertificate reports whether a domain of j has its certificate from the named secret.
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

// MayServe returns a Forbidden error unless the holder of t may give jobs the domain of that name.
func (t Token) MayServe(name string) error {
	if t.Role == AdminRole || slices.ContainsFunc(t.Domains, func(pattern string) bool {
		return pattern == name || strings.HasPrefix(pattern, "*.") && strings.HasSuffix(name, pattern[1:])
	}) {
		return nil
	}
	return Errorf(Forbidden, "token %s is not allowed to use domain %s", t.Name, name).
		WithHint("unless another project owns the domain, an admin can add it to the job or create a token with --domain '%s'", name)
}
