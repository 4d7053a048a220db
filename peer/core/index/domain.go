package index

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Certificate returns the certificate that was ordered for a name, or nil.
func (x *Index) Certificate(name string) *record.Certificate {
	if c := x.Certificates[name]; c != nil && !c.Removed {
		return c
	}
	return nil
}

// DomainPortOwner returns the oldest job whose domains require the given port to be open on all nodes, or nil.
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

func (x *Index) domainSettings(string) *record.DomainSettings { return new(x.DomainSettings) }

// setDomainSettings replaces the settings of domains, or resets them if s is nil.
func (x *Index) setDomainSettings(_ string, s *record.DomainSettings) {
	x.DomainSettings = record.DomainSettings{}
	if s != nil {
		x.DomainSettings = *s
	}
}
