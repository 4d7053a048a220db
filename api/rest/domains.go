package rest

import (
	"context"
	"net/http"

	"github.com/exitae337/orchestergo/api"
)

// Routes about domains.
var (
	listDomains = jsonRoute(func(s *Server, _ http.ResponseWriter, r *http.Request) ([]api.DomainStatus, error) {
		d, err := asDomainServer(s.cfg.Service)
		if err != nil {
			return nil, err
		}
		return d.Domains(r.Context())
	}, route{id: "listDomains", method: "GET", path: "/v1/domains", fails: []api.Code{api.NotReady, api.NotSupported},
		about: "list the names that jobs have as domains, with their certificates and what is wrong"})
	renewDomain = nameRoute(ofDomains(api.DomainServer.RenewDomain), route{id: "renewDomain", method: "POST",
		path: "/v1/domains/{name}/renew", fails: []api.Code{api.DomainNotFound, api.Invalid, api.Stale, api.NotReady, api.NotSupported},
		about: "order a new certificate for a name now"})
	getDomainSettings = jsonRoute(func(s *Server, _ http.ResponseWriter, r *http.Request) (api.DomainSettings, error) {
		d, err := asDomainServer(s.cfg.Service)
		if err != nil {
			return api.DomainSettings{}, err
		}
		return d.DomainSettings(r.Context())
	}, route{id: "getDomainSettings", method: "GET", path: "/v1/domain-settings", fails: []api.Code{api.NotReady, api.NotSupported},
		about: "the certificate authority, the trusted proxies, and the root certificate of private names"})
	setDomainSettings = validRoute(ofDomains(api.DomainServer.SetDomainSettings), route{id: "setDomainSettings", method: "PUT",
		path: "/v1/domain-settings", fails: []api.Code{api.Stale, api.TableFull, api.NotReady, api.NotSupported},
		about: `replace the settings of all domains: {"trusted_proxies":["192.0.2.0/24"]}`})
)

// asDomainServer returns s as an api.DomainServer, or a NotSupported error.
func asDomainServer(s api.Service) (api.DomainServer, error) {
	if d, ok := s.(api.DomainServer); ok {
		return d, nil
	}
	return nil, api.Errorf(api.NotSupported, "this server has no domains")
}

// ofDomains turns a method of api.DomainServer into a function of an api.Service.
func ofDomains[In, Out any](
	do func(api.DomainServer, context.Context, In) (Out, error),
) func(api.Service, context.Context, In) (Out, error) {
	return func(s api.Service, ctx context.Context, in In) (out Out, err error) {
		d, err := asDomainServer(s)
		if err != nil {
			return out, err
		}
		return do(d, ctx, in)
	}
}

// Domains implements api.DomainServer.
func (c *Client) Domains(ctx context.Context) ([]api.DomainStatus, error) {
	return listDomains.call(ctx, c, request{})
}

// RenewDomain implements api.DomainServer.
func (c *Client) RenewDomain(ctx context.Context, name string) (api.DomainStatus, error) {
	return renewDomain.call(ctx, c, request{name: name})
}

// DomainSettings implements api.DomainServer.
func (c *Client) DomainSettings(ctx context.Context) (api.DomainSettings, error) {
	return getDomainSettings.call(ctx, c, request{})
}

// SetDomainSettings implements api.DomainServer.
func (c *Client) SetDomainSettings(ctx context.Context, s api.DomainSettings) (api.DomainSettings, error) {
	return setDomainSettings.call(ctx, c, request{body: s})
}
