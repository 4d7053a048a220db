package api

import (
	"crypto/x509"
	"net/netip"
	"net/url"
	"strconv"
	"time"
)

// DefaultAuthority is the ACME directory of Let's Encrypt.
const DefaultAuthority = "https://acme-v02.api.letsencrypt.org/directory"

// DomainState indicates whether a domain is being served correctly. Later releases may add states.
type DomainState string

// Values of [DomainState].
const (
	DomainReady       DomainState = "ready"       // the domain has a valid certificate, or does not need one
	DomainOrdering    DomainState = "ordering"    // a certificate is being ordered
	DomainUncertified DomainState = "uncertified" // the domain has no valid certificate, and operator action is required
	DomainExpiring    DomainState = "expiring"    // the certificate is still valid, but its renewal is overdue
	DomainStaging     DomainState = "staging"     // the current or next certificate comes from a staging CA, which browsers do not trust
	DomainFailing     DomainState = "failing"     // the certificate is valid, but most requests to one of the domain's jobs fail
	DomainLocked      DomainState = "locked"      // an access rule cannot be applied, so all clients are denied
	DomainIdle        DomainState = "idle"        // none of the domain's jobs is running, so no certificate is ordered
)

// OrderState is the state of a certificate order.
type OrderState string

// Values of [OrderState].
const (
	OrderPending OrderState = "pending" // the order is due or in progress
	OrderFailed  OrderState = "failed"  // the last attempt failed, and the next is not due yet
)

// A DomainStatus is the status of a domain name that one or more jobs use.
type DomainStatus struct {
	Name    string            `json:"name"`
	Project string            `json:"project,omitempty"` // the project that owns the domain
	Routes  []DomainRoute     `json:"routes"`            // the domain's routes, sorted by path
	State   DomainState       `json:"state"`
	Source  CertificateSource `json:"source"`
	Issuer  string            `json:"issuer,omitempty"` // the issuer of the certificate
	// Authority is the URL of the ACME directory from which the certificate was ordered.
	Authority string `json:"authority,omitempty"`

	ExpiresAt *time.Time `json:"expires_at,omitempty"` // when the certificate expires
	Order     OrderState `json:"order,omitempty"`      // the state of the certificate order; empty if no order is due
	OrderAt   *time.Time `json:"order_at,omitempty"`   // when orch will next order a certificate
	// Reason explains why State is not "ready". It also reports other problems that keep requests from reaching the tasks, such as a port
	// that a node cannot open.
	Reason string `json:"reason,omitempty"`
	// Warnings describe how unintended clients could gain access, such as through an open port that bypasses an access rule.
	Warnings []string `json:"warnings,omitempty"`
}

// A DomainRoute maps one path of a domain to the job that handles its requests.
type DomainRoute struct {
	Job    string `json:"job"`
	Domain Domain `json:"domain"` // includes the access rules that the route inherits
	// Private is set if the route has a private name and no access rule. It then serves only the clients of allow=private, and those in the
	// IPv6 /64 of the node that receives the request.
	Private bool `json:"private,omitempty"`
}

// URL returns the HTTP or HTTPS URL of the domain.
func (s DomainStatus) URL() string {
	if s.Source == SourceNone {
		return "http://" + s.Name
	}
	return "https://" + s.Name
}

// DomainSettings are the cluster-wide settings for all domains.
type DomainSettings struct {
	Authority string `json:"authority,omitempty"` // the URL of an ACME directory; empty for Let's Encrypt
	// AuthorityRoot contains PEM-encoded root certificates for verifying the ACME server. If it is empty, nodes use the system trust store.
	AuthorityRoot string `json:"authority_root,omitempty"`
	// TrustedProxies lists the addresses and networks, such as "192.0.2.0/24", whose X-Forwarded headers are trusted.
	TrustedProxies []string `json:"trusted_proxies,omitempty"`
	// ClusterRoot is the PEM-encoded root certificate that signs the certificates of private domains. It is set by the cluster.
	ClusterRoot string `json:"cluster_root,omitempty"`
	// Force changes Authority even if valid certificates would be replaced by ones that clients may not trust. It is not stored.
	Force bool `json:"force,omitempty"`
}

// Limits of DomainSettings.
const (
	maxTrustedProxies = 256
	maxAuthorityRoot  = 32 << 10
)

// validDirectoryURL reports whether text can be the URL of an ACME directory.
func validDirectoryURL(text string) bool {
	u, err := url.Parse(text)
	if err != nil || len(text) > MaxReceiverURL {
		return false
	}
	return u.Scheme == "https" && u.Host != "" && u.User == nil
}

// Validate returns an Invalid error that lists all invalid fields of s, or nil.
func (s DomainSettings) Validate() error {
	var bad fieldErrors
	if s.Authority != "" && !validDirectoryURL(s.Authority) {
		bad.add("authority", "must be the https:// URL of an ACME directory, without a password")
	}
	if s.AuthorityRoot != "" && (len(s.AuthorityRoot) > maxAuthorityRoot || !x509.NewCertPool().AppendCertsFromPEM([]byte(s.AuthorityRoot))) {
		bad.add("authority_root", "must be certificates in PEM, of at most %d bytes", maxAuthorityRoot)
	}
	bad.atMost("trusted_proxies", len(s.TrustedProxies), maxTrustedProxies)
	for i, text := range s.TrustedProxies {
		if !parseNetwork(text).IsValid() {
			bad.add("trusted_proxies/"+strconv.Itoa(i), "%.60q is neither an address nor a network such as 192.0.2.0/24", text)
		}
	}
	return bad.invalid("the domain settings are not valid")
}

// TrustedNetworks returns TrustedProxies as network prefixes. An invalid entry yields a prefix that matches no address.
func (s DomainSettings) TrustedNetworks() (out []netip.Prefix) {
	for _, text := range s.TrustedProxies {
		out = append(out, parseNetwork(text))
	}
	return out
}

// parseNetwork returns the network or single address in text, or the zero Prefix.
func parseNetwork(text string) netip.Prefix {
	if ip, err := netip.ParseAddr(text); err == nil {
		return netip.PrefixFrom(ip.Unmap(), ip.Unmap().BitLen())
	}
	network, _ := netip.ParsePrefix(text) // returns the zero Prefix on error
	return network
}
