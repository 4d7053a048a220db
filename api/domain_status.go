package api

import (
	"context"
	"crypto/x509"
	"net/netip"
	"net/url"
	"strconv"
	"time"
)

// DefaultAuthority is the ACME directory of Let's Encrypt.
const DefaultAuthority = "https://acme-v02.api.letsencrypt.org/directory"

// DomainState says whether a name is served as it should be. Later releases may add states.
type DomainState string

// The states of names.
const (
	DomainReady       DomainState = "ready"       // it has a valid certificate, or needs none
	DomainOrdering    DomainState = "ordering"    // its certificate is on its way
	DomainUncertified DomainState = "uncertified" // it has no valid certificate, and a person has to act
	DomainExpiring    DomainState = "expiring"    // its certificate is still valid, but is not renewed in time
	DomainStaging     DomainState = "staging"     // its certificate, or the next one, is from an authority for tests, which no browser trusts
	DomainFailing     DomainState = "failing"     // its certificate is in order, but most requests for one of its jobs fail
	DomainLocked      DomainState = "locked"      // one of its guards cannot work, so nobody gets in
	DomainIdle        DomainState = "idle"        // none of its jobs runs, so no certificate is ordered
)

// OrderState says how the order of a certificate stands.
type OrderState string

// The states of orders.
const (
	OrderPending OrderState = "pending" // it is due or under way
	OrderFailed  OrderState = "failed"  // the last try has failed, and the next is not due yet
)

// A DomainStatus describes one name that jobs have as a domain.
type DomainStatus struct {
	Name    string            `json:"name"`
	Project string            `json:"project,omitempty"` // to which the name belongs
	Routes  []DomainRoute     `json:"routes"`            // by path
	State   DomainState       `json:"state"`
	Source  CertificateSource `json:"source"`
	Issuer  string            `json:"issuer,omitempty"` // who has signed the certificate
	// Authority is the URL of the ACME directory from which the certificate was ordered.
	Authority string `json:"authority,omitempty"`

	ExpiresAt *time.Time `json:"expires_at,omitempty"` // of the certificate
	Order     OrderState `json:"order,omitempty"`      // "" while no certificate is due
	OrderAt   *time.Time `json:"order_at,omitempty"`   // when orch next asks the authority for a certificate
	// Reason says why State is not ready, and what else keeps requests from their tasks, such as a port that a node cannot open.
	Reason string `json:"reason,omitempty"`
	// Warnings say how clients may get in whom the name is not meant for, such as by an open port beside a guard.
	Warnings []string `json:"warnings,omitempty"`
}

// A DomainRoute says to which job the requests for a path of a name go.
type DomainRoute struct {
	Job    string `json:"job"`
	Domain Domain `json:"domain"`
}

// URL returns the address at which browsers reach the name.
func (s DomainStatus) URL() string {
	if s.Source == SourceNone {
		return "http://" + s.Name
	}
	return "https://" + s.Name
}

// DomainSettings are the same for all domains of a cluster.
type DomainSettings struct {
	Authority string `json:"authority,omitempty"` // the URL of an ACME directory; "" is that of Let's Encrypt
	// AuthorityRoot has certificates in PEM by which nodes check the server of Authority. Without it, they trust what their machines do.
	AuthorityRoot string `json:"authority_root,omitempty"`
	// TrustedProxies are addresses and networks, such as "192.0.2.0/24", whose X-Forwarded headers are believed.
	TrustedProxies []string `json:"trusted_proxies,omitempty"`
	// ClusterRoot is the certificate in PEM that signs those of private names. The cluster sets it.
	ClusterRoot string `json:"cluster_root,omitempty"`
	// Force changes Authority although valid certificates would be replaced by ones that clients may not trust. It is not stored.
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

// Validate returns an Invalid error with all that is wrong with s.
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

// TrustedNetworks returns TrustedProxies as networks. Those that are not valid contain no address.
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
	network, _ := netip.ParsePrefix(text) // it is zero after an error
	return network
}

// A DomainServer is a Service that serves domains.
type DomainServer interface {
	// Domains lists the names that jobs have as domains, sorted.
	Domains(ctx context.Context) ([]DomainStatus, error)
	// RenewDomain has a new certificate ordered for a name at once, and does not wait for it. It fails with DomainNotFound if no job has
	// the name, and with Invalid if orch orders none for it, or the limits of the authority forbid another one yet.
	RenewDomain(ctx context.Context, name string) (DomainStatus, error)
	// DomainSettings returns the settings of all domains.
	DomainSettings(ctx context.Context) (DomainSettings, error)
	// SetDomainSettings replaces them. With another authority, all certificates of the earlier one are replaced.
	// Without Force, it fails with Invalid if the new ones may be worse.
	SetDomainSettings(ctx context.Context, s DomainSettings) (DomainSettings, error)
}
