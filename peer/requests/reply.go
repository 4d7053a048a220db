package requests

import (
	"context"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/talk"
)

// Reply answers one question that a node asks on behalf of a user. It returns the last answer, and sends those before it.
func (p *Requests) Reply(ctx context.Context, q talk.Question, send func(talk.Answer) error) talk.Answer {
	ctx = api.WithCaller(ctx, api.Token{Name: q.By, Role: api.AdminRole}) // the node that asks has checked the rights of its user
	switch q.Op {
	case "drain", "cordon", "label":
		return p.serveAmend(ctx, q)
	case "secret", "no secret", "use secret":
		return talk.Answer{Error: talk.AsError(p.serveSecret(q))}
	case "digest":
		return talk.Answer{Digest: p.ownDigest()}
	case talk.ClosedPorts:
		return talk.Answer{Closed: p.ownClosedPorts(q.Names)}
	case "containers":
		return talk.Answer{Error: talk.AsError(p.ownContainers(ctx, func(some []api.Container) error { return send(talk.Answer{Held: some}) }))}
	case "compose":
		return talk.Answer{Error: talk.AsError(p.ownCompose(ctx, func(some []api.ComposeContainer) error { return send(talk.Answer{Compose: some}) }))}
	case "volumes":
		return p.ownTaskVolumes(ctx)
	case "find volumes":
		return p.findOwnVolumes(ctx, q.Names)
	case "remove volume":
		return p.removeOwnTaskVolume(ctx, q.ID)
	case "nodes":
		return talk.Answer{Error: talk.AsError(p.ownView(ctx, func(some []api.Node) error { return send(talk.Answer{Nodes: some}) }))}
	case "asides":
		return talk.Answer{Error: talk.AsError(p.ownAsides(func(some []api.Aside) error { return send(talk.Answer{Asides: some}) }))}
	case "restore":
		return p.restoreOwn(ctx, q)
	case "usage":
		u, err := p.ownUsage()
		return talk.Answer{Usage: u, Error: talk.AsError(err)}
	case "pending":
		return talk.Answer{Pending: p.World().Pending(q.Job, q.Life)}
	case "sheet":
		return p.serveSheet(q)
	case "auctions":
		return p.serveAuctions(q)
	case talk.Logs, talk.Grep:
		return talk.Answer{Error: talk.AsError(p.serveLogs(ctx, q, send))}
	}
	return talk.Answer{Error: api.Errorf(api.BadRequest, "node %s does not know the question %.40q", p.Config.Name, q.Op)}
}
