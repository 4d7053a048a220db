package requests

import (
	"context"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
)

// Reply answers one question that a node asks on behalf of a user. It returns the last answer, and sends those before it.
func (p *Requests) Reply(ctx context.Context, q rpc.Question, send func(rpc.Answer) error) rpc.Answer {
	ctx = api.WithCaller(ctx, api.Token{Name: q.By, Role: api.AdminRole}) // the node that asks has checked the rights of its user
	switch q.Op {
	case "drain", "cordon", "label":
		return p.serveAmend(ctx, q)
	case "secret", "no secret", "use secret":
		return rpc.Answer{Error: rpc.AsError(p.serveSecret(q))}
	case "digest":
		return rpc.Answer{Digest: p.ownDigest()}
	case rpc.ClosedPorts:
		return rpc.Answer{Closed: p.ownClosedPorts(q.Names)}
	case "containers":
		return rpc.Answer{Error: rpc.AsError(p.ownContainers(ctx, func(some []api.Container) error { return send(rpc.Answer{Held: some}) }))}
	case "compose":
		return rpc.Answer{Error: rpc.AsError(p.ownCompose(ctx, func(some []api.ComposeContainer) error { return send(rpc.Answer{Compose: some}) }))}
	case "volumes":
		return p.ownTaskVolumes(ctx)
	case "find volumes":
		return p.findOwnVolumes(ctx, q.Names)
	case "remove volume":
		return p.removeOwnTaskVolume(ctx, q.ID)
	case "nodes":
		return rpc.Answer{Error: rpc.AsError(p.ownView(ctx, func(some []api.Node) error { return send(rpc.Answer{Nodes: some}) }))}
	case "asides":
		return rpc.Answer{Error: rpc.AsError(p.ownAsides(func(some []api.Aside) error { return send(rpc.Answer{Asides: some}) }))}
	case "restore":
		return p.restoreOwn(ctx, q)
	case "usage":
		u, err := p.ownUsage()
		return rpc.Answer{Usage: u, Error: rpc.AsError(err)}
	case "pending":
		return rpc.Answer{Pending: status.PendingOf(p.World(), q.Job, q.Life)}
	case "sheet":
		return p.serveSheet(q)
	case "auctions":
		return p.serveAuctions(q)
	case rpc.Logs, rpc.Grep:
		return rpc.Answer{Error: rpc.AsError(p.serveLogs(ctx, q, send))}
	}
	return rpc.Answer{Error: api.Errorf(api.BadRequest, "node %s does not know the question %.40q", p.Config.Name, q.Op)}
}
