package requests

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/domains"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/internal/certifier"
	"github.com/exitae337/orchestergo/peer/internal/httpproxy"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
)

var _ api.DomainServer = (*Requests)(nil) // the server of the API looks for it

// UseDomains hands over the parts that serve domains. It has to be called before the node runs.
func (rq *Requests) UseDomains(c *certifier.Certifier, p *httpproxy.Proxy) {
	rq.certifier, rq.proxy = c, p
}

// certificates returns the sites of w with the state of their certificates. It asks no other node.
func (rq *Requests) certificates(w *world.World) []api.DomainStatus {
	return rq.certifier.Statuses(w, domains.Sites(w))
}

// Domains lists the names that jobs have as domains, see api.DomainServer.
func (rq *Requests) Domains(ctx context.Context) ([]api.DomainStatus, error) {
	if err := rq.Ready(ctx); err != nil {
		return nil, err
	}
	w := rq.state.View()
	sites := domains.Sites(w)
	all := rq.certifier.Statuses(w, sites)
	if len(all) == 0 {
		return all, nil
	}
	services := map[string]api.NamedService{}
	for _, s := range status.Services(w) {
		services[s.Job] = s
	}
	closed := rq.closedForDomains(ctx, w, domains.Ports(sites))
	for i, s := range sites {
		why := []string{all[i].Reason}
		if s.Runs {
			why = append(why, closed[api.HTTPPort])
		}
		if s.Runs && s.Source != api.SourceNone {
			why = append(why, closed[api.HTTPSPort])
		}
		all[i].Reason = reason.Join(append(why, domains.WhyUnserved(s, services))...)
	}
	return all, nil
}

// closedForDomains says for each of the ports which nodes do not serve domains there, and why.
func (rq *Requests) closedForDomains(ctx context.Context, w *world.World, ports map[int]string) map[int]string {
	req := rpc.PortsRequest{Domains: true}
	for _, port := range slices.Sorted(maps.Keys(ports)) {
		req.Ports = append(req.Ports, fmt.Sprint(":", port))
	}
	why := map[int]string{}
	if len(ports) == 0 {
		return why
	}
	nodes := map[int]reason.List{}
	for _, c := range state.ListFromAll(ctx, rq.state, rpc.ClosedPorts, req, func(resp rpc.PortsResponse) []api.ClosedPort { return resp.Closed }) {
		nodes[c.Port] = append(nodes[c.Port], c.NodeName)
	}
	for port, names := range nodes {
		slices.Sort(names)
		why[port] = reason.New(reason.DomainPortClosed, port, names).String()
	}
	for port, j := range record.IngressOwners(w.Index.SortedJobs()) {
		if ports[port] != "" {
			why[port] = reason.New(reason.DomainPortOf, port, j.Spec.Name).String()
		}
	}
	return why
}

// checkCertificates returns an error if putting spec would cost a domain its good certificate.
func (rq *Requests) checkCertificates(ctx context.Context, spec api.Job, o api.WriteOptions) error {
	refusal := rq.certifier.CheckJob(rq.state.View(), spec.Spec())
	if refusal == nil {
		return nil
	}
	_, err := rq.Plan(ctx, spec, false, o) // its errors come first, since the refusal tells of a secret that may be another project's
	return cmp.Or(err, refusal)
}

// RenewDomain has a new certificate ordered, see api.DomainServer.
func (rq *Requests) RenewDomain(ctx context.Context, name string) (api.DomainStatus, error) {
	if err := rq.Ready(ctx); err != nil {
		return api.DomainStatus{}, err
	}
	return rq.certifier.Renew(ctx, name)
}

// DomainSettings returns the settings of all domains, see api.DomainServer.
func (rq *Requests) DomainSettings(ctx context.Context) (api.DomainSettings, error) {
	if err := rq.Ready(ctx); err != nil {
		return api.DomainSettings{}, err
	}
	return rq.certifier.Settings(), nil
}

// SetDomainSettings replaces the settings of all domains, see api.DomainServer.
func (rq *Requests) SetDomainSettings(ctx context.Context, s api.DomainSettings) (api.DomainSettings, error) {
	err := s.Validate()
	if err == nil {
		err = rq.Ready(ctx)
	}
	if err == nil {
		err = rq.certifier.SetSettings(ctx, s)
	}
	if err != nil {
		return api.DomainSettings{}, err
	}
	return rq.certifier.Settings(), nil
}
