package requests

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
)

// A node has one network key, so nodes with the old secret of their cluster and those with the new one cannot meet.
// A cluster therefore gets another secret in two steps: first all members that stay and are alive store it, and then
// they are told to use it, and start again at nearly the same time. A member that was not told finds that the others
// do not understand it any more, and follows. If not all can store it, they forget it, and nothing has changed.

const (
	useAfter   = time.Second      // from the order to use the next secret until a node does, so that all have heard of it
	nextAlone  = 15 * time.Second // how long a node with a next secret takes no other one
	nextFor    = 10 * time.Minute // how long a node remembers a next secret that nobody uses
	watchEvery = 2 * time.Second  // between two looks whether the others use it
)

// Rotate gives the cluster another secret, see api.Service.
func (p *Requests) Rotate(ctx context.Context, r api.Rotation) (api.Rotated, error) {
	if err := p.Ready(ctx); err != nil {
		return api.Rotated{}, err
	}
	if p.Config.Rekey == nil {
		return api.Rotated{}, api.Errorf(api.NotSupported, "this program cannot change the secret of node %s while it runs", p.Config.Name)
	}
	out, err := p.whoStays(ctx, r)
	if err == nil {
		err = p.checkTokens(ctx, r)
	}
	if err != nil {
		return out, err
	}
	next := p.Config.Secret.Next()
	err = p.tell(ctx, out.Stay, rpc.Question{Op: "secret", Secret: next.Token()})
	if err == nil {
		err = p.revoke(ctx, r.Revoke)
	}
	if err != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), state.WriteWait)
		defer cancel()
		_ = p.tell(ctx, out.Stay, rpc.Question{Op: "no secret", Secret: next.Token()}) // those that do not hear it forget it later
		return out, err
	}
	p.Log.WithFields(logrus.Fields{"without": out.Out, "revoked": r.Revoke}).Warn("the cluster gets another secret: all members that stay start again, and tasks go on")
	if err := p.tell(context.WithoutCancel(ctx), out.Stay, rpc.Question{Op: "use secret", Secret: next.Token()}); err != nil {
		p.Log.WithError(err).Warn("a member was not told to use the new secret, and will find out")
	}
	return out, nil
}

// whoStays finds out which members r is about.
func (p *Requests) whoStays(ctx context.Context, r api.Rotation) (out api.Rotated, err error) {
	out = api.Rotated{Stay: []api.NodeID{}, Away: []api.NodeID{}, Out: []api.NodeID{}}
	for _, name := range r.Without {
		n, err := p.onlyNode(name)
		if err != nil {
			return out, err
		}
		if n.Self {
			return out, api.Errorf(api.Invalid, "node %s cannot put itself out", n.Name).WithHint("ask a node that stays")
		}
		out.Out = append(out.Out, n.ID)
	}
	nodes, err := p.Nodes(ctx)
	for _, n := range nodes {
		switch {
		case slices.Contains(out.Out, n.ID):
		case len(r.Stay) > 0 && !slices.Contains(r.Stay, n.ID):
			return out, api.Errorf(api.Stale, "node %s (%s) is a member too, and you did not say that it stays", n.Name, n.ID.Short()).
				WithHint("look at orch nodes, and try again")
		case n.Status == api.NodeFailed:
			out.Away = append(out.Away, n.ID)
		default:
			out.Stay = append(out.Stay, n.ID)
		}
	}
	return out, err
}

// checkTokens returns an error unless r names only tokens that there are and, if r.Keep is not nil, all of them.
func (p *Requests) checkTokens(ctx context.Context, r api.Rotation) error {
	tokens, err := p.Tokens(ctx)
	if err != nil {
		return err
	}
	there := map[string]bool{}
	for _, t := range tokens {
		there[t.Name] = true
		if r.Keep != nil && !slices.Contains(r.Keep, t.Name) && !slices.Contains(r.Revoke, t.Name) {
			return api.Errorf(api.Stale, "there is a token %s too, and you did not say whether it goes on working", t.Name).
				WithHint("look at orch api-token ls, and try again")
		}
	}
	for _, name := range r.Revoke {
		if !there[name] {
			return api.Errorf(api.TokenNotFound, "no token is named %.80q", name).WithHint("orch api-token ls lists them")
		}
	}
	return nil
}

// revoke removes tokens for the API. It may be one of these with which ctx came.
func (p *Requests) revoke(ctx context.Context, names []string) error {
	for _, name := range names {
		if _, err := p.RemoveToken(context.WithoutCancel(ctx), name); err != nil && api.CodeOf(err) != api.TokenNotFound {
			return err
		}
	}
	return nil
}

// tell asks nodes the same question, all at the same time, and returns what went wrong.
func (p *Requests) tell(ctx context.Context, nodes []api.NodeID, q rpc.Question) error {
	errs := make([]error, len(nodes))
	var asking sync.WaitGroup
	for i, id := range nodes {
		asking.Go(func() {
			errs[i] = p.Tell(ctx, id, q)
			if api.CodeOf(errs[i]) == api.BadRequest {
				errs[i] = api.Errorf(api.NotSupported, "node %s runs a release that cannot change its secret", p.NameNow(id)).WithHint("upgrade it first")
			}
		})
	}
	asking.Wait()
	i := slices.IndexFunc(errs, func(err error) bool { return err != nil })
	if i < 0 {
		return nil
	}
	return errs[i]
}

// serveSecret answers a question about the next secret of the cluster.
func (p *Requests) serveSecret(q rpc.Question) error {
	next, err := identity.ParseToken(q.Secret)
	if err == nil && (next.ClusterID() != p.Config.Secret.ClusterID() || p.Config.Rekey == nil) {
		err = api.Errorf(api.NotSupported, "node %s cannot take that secret", p.Config.Name)
	}
	if err != nil {
		return err
	}
	p.nextSecret.Lock()
	defer p.nextSecret.Unlock()
	has, at, ok := p.Config.Dir.Next()
	switch q.Op {
	case "secret":
		if ok && has != next && time.Since(at) < nextAlone {
			return api.Errorf(api.Stale, "somebody else changes the secret of the cluster too").WithHint("try again in %s", nextAlone)
		}
		err = p.Config.Dir.SetNext(next, time.Now())
	case "no secret":
		if ok && has == next {
			err = p.Config.Dir.ForgetNext()
		}
	case "use secret":
		if !ok || has != next {
			err = errors.New("the node does not have that secret")
		} else {
			time.AfterFunc(useAfter, func() { p.Config.Rekey(next) })
		}
	}
	if err != nil {
		return fmt.Errorf("node %s: %w", p.Config.Name, err)
	}
	return nil
}

// WatchSecret uses the next secret if the others do, and forgets it if nobody has for long, until ctx ends.
func (p *Requests) WatchSecret(ctx context.Context) error {
	tick := time.NewTicker(watchEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		p.nextSecret.Lock()
		next, at, ok := p.Config.Dir.Next()
		switch {
		case !ok:
		case next == p.Config.Secret, time.Since(at) > nextFor:
			if err := p.Config.Dir.ForgetNext(); err != nil {
				p.Log.WithError(err).Warn("the next secret of the cluster cannot be removed")
			}
		case time.Since(at) > useAfter && p.Membership.Strangers():
			p.Config.Rekey(next)
		}
		p.nextSecret.Unlock()
	}
}
