package index

import (
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Certificate returns the certificate that was ordered for a name, or nil.
func (x *Index) Certificate(name string) *record.Certificate {
	if c := x.Certificates[name]; c != nil && !c.Removed {
		return c
	}
	return nil
}

// DomainPortOwner returns the oldest running job for whose domains all nodes open that port, or nil.
func (x *Index) DomainPortOwner(port int) (owner *record.Job) {
	if port != api.HTTPPort && port != api.HTTPSPort {
		return nil
	}
	for _, j := range x.Jobs {
		if j.HasDomainPort(port) && (owner == nil || record.CompareAges(j, owner) < 0) {
			owner = j
		}
	}
	return owner
}

// isAboutDomains reports whether a key is that of a certificate, of an order, or of the settings of domains.
func isAboutDomains(key string) bool {
	return strings.HasPrefix(key, record.CertificatePrefix) || strings.HasPrefix(key, record.OrderPrefix) || key == record.DomainSettingsKey
}

// applyDomain takes in a record about domains, and reports whether it is newer than the one before.
func (x *Index) applyDomain(r gossip.Record) (changed bool, err error) {
	switch {
	case strings.HasPrefix(r.Key, record.CertificatePrefix):
		c, err := record.DecodeCertificate(r)
		if err != nil || x.Certificates[c.Name] != nil && x.Certificates[c.Name].Stamp.Compare(r.Stamp) >= 0 {
			return false, err
		}
		Own(x.Owned, &x.Certificates)[c.Name] = c
	case strings.HasPrefix(r.Key, record.OrderPrefix):
		o, err := record.DecodeOrder(r)
		if err != nil || x.Orders[o.Name] != nil && x.Orders[o.Name].Stamp.Compare(r.Stamp) >= 0 {
			return false, err
		}
		Own(x.Owned, &x.Orders)[o.Name] = o
	default:
		s, err := record.DecodeDomainSettings(r)
		if err != nil || x.DomainSettings.Stamp.Compare(r.Stamp) >= 0 {
			return false, err
		}
		x.DomainSettings = *s
	}
	return true, nil
}

// dropDomain forgets a record about domains.
func (x *Index) dropDomain(key string) {
	if name, ok := strings.CutPrefix(key, record.CertificatePrefix); ok {
		delete(Own(x.Owned, &x.Certificates), name)
	} else if name, ok := strings.CutPrefix(key, record.OrderPrefix); ok {
		delete(Own(x.Owned, &x.Orders), name)
	} else {
		x.DomainSettings = record.DomainSettings{}
	}
}
