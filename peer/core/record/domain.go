package record

import (
	"fmt"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
)

// The keys of the records about domains.
const (
	CertificatePrefix = "c/"
	OrderPrefix       = "o/"
	DomainSettingsKey = "domains"
)

// Certificate is the record of a TLS certificate issued for a domain name. It is kept until it expires, even if no job uses the name,
// because authorities limit how often they issue certificates. It is never changed in place.
type Certificate struct {
	// Sealed holds the PEM chain and key, and the key of the account that ordered them. It is encrypted like a secret, under the name
	// from [CertificateSealName].
	Sealed              []byte    `json:"sealed,omitempty"`
	NotBefore           time.Time `json:"not_before,omitzero"`
	NotAfter            time.Time `json:"not_after,omitzero"`
	Issuer              string    `json:"issuer,omitempty"`
	Authority           string    `json:"authority,omitempty"` // the URL of its directory
	AfterExposedAccount string    `json:"exposure,omitempty"`  // the DomainSettings.ExposedAccount after which it was ordered
	OrderedAt           time.Time `json:"ordered_at,omitzero"` // by the clock of the node that ordered it
	RenewAt             time.Time `json:"renew_at,omitzero"`
	RenewalCheckAt      time.Time `json:"ask_at,omitzero"` // when to ask the authority again for RenewAt

	Name    string       `json:"-"`
	Stamp   gossip.Stamp `json:"-"` // Major is NotBefore in Unix ms, and above that of the certificate before. Lifetimes may shrink
	Removed bool         `json:"-"`
}

// CertificateKind declares the records c/NAME.
var CertificateKind = declare(Kind[string, *Certificate]{
	Prefix:         CertificatePrefix,
	Subject:        subjectWithNoun("the certificate of"),
	SealedPartName: "this certificate",
	ParseKey:       nameIn[string],
	Decode:         decodeCertificate,
	Seal: func(c *Certificate, seal Sealer) (*Certificate, bool) {
		content, changed := seal(CertificateSealName(c.Name), SealedValue{Sealed: c.Sealed})
		next := *c
		next.Sealed = content.Sealed
		return &next, changed
	},
	Restore: func(c *Certificate, fresh gossip.Stamp) { c.Stamp.Writer = fresh.Writer },
})

func (c *Certificate) stamp() *gossip.Stamp { return &c.Stamp }

// CertificateSealName returns the name under which the certificate of a domain is sealed. No secret can have that name.
func CertificateSealName(name string) string { return "certificate@" + name }

// Lifetime returns the length of the certificate's validity period.
func (c *Certificate) Lifetime() time.Duration { return c.NotAfter.Sub(c.NotBefore) }

// Record encodes the certificate for the table.
func (c *Certificate) Record(now time.Time) (gossip.Record, error) {
	return Encode(CertificatePrefix+c.Name, c, c.Stamp, c.Removed, now)
}

// decodeCertificate decodes the record of a certificate.
func decodeCertificate(r gossip.Record) (*Certificate, error) {
	certificate, name, err := decode[Certificate](r, domainKeyParser(CertificatePrefix))
	if err != nil {
		return nil, err
	}

	certificate.Name = name
	certificate.Stamp = r.Stamp
	certificate.Removed = r.Removed
	return certificate, nil
}

// Order records the attempts to obtain the next certificate for a domain name. A node stores it before each attempt, so that the attempt
// is not repeated after a restart or by another node. It is never changed in place.
type Order struct {
	// Goal identifies the certificate to replace and the authority to use. The record is ignored once either changes.
	Goal              string      `json:"goal,omitempty"`
	Tries             int         `json:"tries,omitempty"`
	RecentTries       []time.Time `json:"recent,omitempty"` // when the latest tries began, oldest first
	OrderingNode      api.NodeID  `json:"by,omitempty"`     // the node whose try is under way, or ""
	NextTryAt         time.Time   `json:"next,omitzero"`    // the earliest time for the next try, unless the node in OrderingNode has died
	RetryAfter        time.Time   `json:"hold,omitzero"`    // the earliest time at which the authority accepts another try
	RenewalRequested  bool        `json:"asked,omitempty"`  // a user wants a new certificate, although the present one is not due
	Error             string      `json:"error,omitempty"`  // why the last finished try failed
	ReachabilityError string      `json:"fault,omitempty"`  // why the name does not lead to the cluster, as a node last found; "" if it does
	// Outages counts the latest tries in a row that have failed because the authority was unavailable.
	Outages int `json:"outages,omitempty"`

	Name    string       `json:"-"`
	Stamp   gossip.Stamp `json:"-"`
	Removed bool         `json:"-"`
}

// OrderKind declares the records o/NAME.
var OrderKind = declare(Kind[string, *Order]{
	Prefix:    OrderPrefix,
	Transient: true,
	ParseKey:  nameIn[string],
	Decode:    decodeOrder,
})

func (o *Order) stamp() *gossip.Stamp { return &o.Stamp }

// Record encodes the order for the table.
func (o *Order) Record(now time.Time) (gossip.Record, error) {
	return Encode(OrderPrefix+o.Name, o, o.Stamp, o.Removed, now)
}

// decodeOrder decodes the record of an order.
func decodeOrder(r gossip.Record) (*Order, error) {
	order, name, err := decode[Order](r, domainKeyParser(OrderPrefix))
	if err != nil {
		return nil, err
	}

	order.Name = name
	order.Stamp = r.Stamp
	order.Removed = r.Removed
	return order, nil
}

// domainKeyParser returns a parser for keys that consist of the prefix and a domain name.
func domainKeyParser(prefix string) func(string) (string, error) {
	return func(key string) (string, error) {
		name, ok := strings.CutPrefix(key, prefix)
		if !ok || !api.ValidDomainName(name) {
			return "", fmt.Errorf("invalid record key %.80q for a domain", key)
		}
		return name, nil
	}
}

// DomainSettings is the record of the settings of all domains. It is never changed in place.
type DomainSettings struct {
	api.DomainSettings
	// ExposedAccount names the ACME account that was in use when a member was last expelled. That member may still have the keys of all
	// certificates. They are replaced and revoked once the cluster has a new secret, and with it a new account.
	ExposedAccount string `json:"exposed,omitempty"`

	Stamp gossip.Stamp `json:"-"`
}

// DomainSettingsKind declares the record with the key "domains".
var DomainSettingsKind = declare(Kind[string, *DomainSettings]{
	Prefix:        DomainSettingsKey,
	Subject:       func(string) string { return "the domain settings" },
	HasPrecedence: true,
	ParseKey:      nameIn[string],
	Decode:        decodeDomainSettings,
	Restore: func(s *DomainSettings, fresh gossip.Stamp) {
		s.ExposedAccount = "" // the new cluster must not revoke what the former one serves
		s.Stamp = fresh
	},
})

func (s *DomainSettings) stamp() *gossip.Stamp { return &s.Stamp }

// Record encodes the settings for the table.
func (s *DomainSettings) Record(now time.Time) (gossip.Record, error) {
	return Encode(DomainSettingsKey, s, s.Stamp, false, now)
}

// decodeDomainSettings decodes the record of the settings of all domains.
func decodeDomainSettings(r gossip.Record) (*DomainSettings, error) {
	settings, _, err := decode[DomainSettings](r, nameIn[string])
	if err != nil {
		return nil, err
	}

	settings.Stamp = r.Stamp
	return settings, nil
}
