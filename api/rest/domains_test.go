package rest_test

import (
	"context"

	"github.com/exitae337/orchestergo/api"
)

func oneDomain(name string) api.DomainStatus {
	return api.DomainStatus{
		Name: name, State: api.DomainReady, Source: api.SourceAuthority, ExpiresAt: &noon,
		Routes: []api.DomainRoute{{Job: "web", Domain: api.Domain{Name: name, Port: 8080}}},
	}
}

func (f *fake) Domains(context.Context) ([]api.DomainStatus, error) {
	return []api.DomainStatus{oneDomain("shop.example.org")}, nil
}

func (f *fake) RenewDomain(_ context.Context, name string) (api.DomainStatus, error) {
	return oneDomain(name), nil
}

func (f *fake) DomainSettings(context.Context) (api.DomainSettings, error) {
	return api.DomainSettings{Authority: api.DefaultAuthority}, nil
}

func (f *fake) SetDomainSettings(_ context.Context, s api.DomainSettings) (api.DomainSettings, error) {
	return s, s.Validate()
}
