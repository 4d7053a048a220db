package dashboard_test

import (
	"context"
	"testing"

	"github.com/exitae337/orchestergo/api"
)

// shopWithDomains is a shop whose node serves domains.
type shopWithDomains struct{ *shop }

func (shopWithDomains) Domains(context.Context) ([]api.DomainStatus, error) {
	return []api.DomainStatus{
		{Name: "*.example.org", State: api.DomainReady, Source: api.SourceSecret},
		{Name: "shop.example.org", State: api.DomainUncertified, Source: api.SourceAuthority, Reason: nasty},
	}, nil
}

func TestDomainsOfAJob(t *testing.T) {
	s := shopWithDomains{shop: newShop()}
	s.job.Domains = []api.Domain{{Name: "shop.example.org", Path: "/api"}, {Name: "*.example.org", Cert: "own"}}
	shows(t, s, "?job=shop-db", `href="https://shop.example.org/api"`, `bad">uncertified`, "&lt;script", `"row">*.example.org<`, "ready")
}
