package requests

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/state"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// A node has one network key, so nodes with the old secret of their cluster and those with the new one cannot meet.
// A cluster therefore gets another secret in two steps: first all members that stay and are alive store it, and then
// they are told to use it, and start again at nearly the same time. A member that was not told finds that the others
// do not understand it any more, and follows. If not all can store it, they forget it, and nothing has changed.

const (
	useAfter   = time.Second      // from the order to use the next secret until a node does, so that all have heard of it
	nextAlone  = 15 * time.Second // how long a node with a next secret takes no other one
	nextFor    = 10 * time.Minute // how long a node remembers a next secret that nobody uses
	watchEvery = 2 * time.Second  // between two checks whether the others use it
)

// Rotate gives the cluster another secret, see api.Service.
func (rq *Requests) Rotate(ctx context.Context, r api.Rotation) (api.Rotated, error) {
	if err := rq.Ready(ctx); err != nil {
		return api.Rotated{}, err
	}
	if rq.cfg.Rekey == nil {
		return api.Rotated{}, api.Errorf(api.NotSupported,
			"this binary cannot rotate the secret of node %s while the node is running", rq.cfg.Name)
	}
	out, err := rq.whoStays(ctx, r)
	if err == nil {
		err = rq.checkTokens(ctx, r)
	}
	if err != nil {
		return out, err
	}
	next := rq.cfg.Secret.Next()
	err = rq.sendSecret(ctx, rpc.StoreSecret, out.Stay, next)
	if err == nil {
		err = rq.revoke(ctx, r.Revoke)
	}
	if err == nil && len(out.Out) > 0 {
		err = rq.parts.Network.NoteExposure(ctx)
	}
	if err != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), state.WriteWait)
		defer cancel()
		_ = rq.sendSecret(ctx, rpc.ForgetSecret, out.Stay, next) // those that do not hear it forget it later
		if api.CodeOf(err) == api.NodeUnreachable {
			err = api.Errorf(api.NodeUnreachable, "%v", err).
				WithHint("try again once the node is back or is marked as failed; to check, run: orch nodes")
		}
		return out, err
	}
	rq.log.WithFields(logrus.Fields{"without": out.Out, "revoked": r.Revoke}).
		Warn("rotating the cluster secret: the agents of all remaining nodes restart, and tasks keep running")
	if err := rq.sendSecret(context.WithoutCancel(ctx), rpc.UseSecret, out.Stay, next); err != nil {
		rq.log.WithError(err).Warn("failed to tell a node to use the new secret; the node will detect the change itself")
	}
	return out, nil
}

// whoStays sorts the members into those that get the new secret now, those that are away, and those that r puts out.
func (rq *Requests) whoStays(ctx context.Context, r api.Rotation) (out api.Rotated, err error) {
	out = api.Rotated{Stay: []api.NodeID{}, Away: []api.NodeID{}, Out: []api.NodeID{}}
	for _, name := range r.Without {
		n, err := rq.onlyNode(name)
		if err != nil {
			return out, err
		}
		if n.Self {
			return out, api.Errorf(api.Invalid, "node %s cannot exclude itself from the secret rotation", n.Name).
				WithHint("connect to a node that stays in the cluster")
		}
		out.Out = append(out.Out, n.ID)
	}
	nodes, err := rq.Nodes(ctx)
	for _, n := range nodes {
		switch {
		case slices.Contains(out.Out, n.ID):
		case len(r.Stay) > 0 && !slices.Contains(r.Stay, n.ID):
			return out, api.Errorf(api.Stale, "node %s (%s) is missing from the rotation's list of nodes to keep or exclude",
				n.Name, n.ID.Short()).
				WithHint("check the nodes before you try again: orch nodes")
		case n.Status == api.NodeFailed:
			out.Away = append(out.Away, n.ID)
		default:
			out.Stay = append(out.Stay, n.ID)
		}
	}
	return out, err
}

// checkTokens returns an error unless r names only tokens that there are and, if r.Keep is not nil, all of them.
func (rq *Requests) checkTokens(ctx context.Context, r api.Rotation) error {
	tokens, err := rq.Tokens(ctx)
	if err != nil {
		return err
	}
	there := map[string]bool{}
	for _, t := range tokens {
		there[t.Name] = true
		if r.Keep != nil && !slices.Contains(r.Keep, t.Name) && !slices.Contains(r.Revoke, t.Name) {
			return api.Errorf(api.Stale, "token %s exists, but the rotation request neither keeps nor revokes it", t.Name).
				WithHint("check the tokens before you try again: orch api-token ls")
		}
	}
	for _, name := range r.Revoke {
		if !there[name] {
			return api.Errorf(api.TokenNotFound, "token %.80q not found", name).WithHint("to list tokens, run: orch api-token ls")
		}
	}
	return nil
}

// revoke removes tokens for the API. It may be one of these with which ctx came.
func (rq *Requests) revoke(ctx context.Context, names []string) error {
	for _, name := range names {
		if _, err := rq.RemoveToken(context.WithoutCancel(ctx), name); err != nil && api.CodeOf(err) != api.TokenNotFound {
			return err
		}
	}
	return nil
}

// sendSecret sends nodes a request about the next secret of the cluster, all at the same time, and returns the first error.
func (rq *Requests) sendSecret(ctx context.Context, op rpc.Op[rpc.SecretRequest, rpc.Empty], to []api.NodeID, next identity.Secret) error {
	errs := make([]error, len(to))
	var calls sync.WaitGroup
	for i, id := range to {
		calls.Go(func() {
			_, errs[i] = op.Call(ctx, rq.state.RPC, id, rpc.SecretRequest{Token: next.Token()})
		})
	}
	calls.Wait()
	return cmp.Or(errs...)
}

// serveSecret returns the handler for one step of changing the cluster's secret. It checks the secret in the request, and calls step
// with nextSecretMu held.
func (rq *Requests) serveSecret(step func(next identity.Secret) error) func(context.Context, rpc.SecretRequest) (rpc.Empty, error) {
	return func(_ context.Context, req rpc.SecretRequest) (none rpc.Empty, _ error) {
		next, err := identity.ParseToken(req.Token)
		if err == nil && (next.ClusterID() != rq.cfg.Secret.ClusterID() || rq.cfg.Rekey == nil) {
			err = api.Errorf(api.NotSupported, "node %s cannot accept the new secret", rq.cfg.Name)
		}
		if err != nil {
			return none, err
		}
		rq.nextSecretMu.Lock()
		defer rq.nextSecretMu.Unlock()
		if err := step(next); err != nil {
			return none, fmt.Errorf("node %s: %w", rq.cfg.Name, err)
		}
		return none, nil
	}
}

// WatchSecret looks after a next secret of the cluster that this node has stored but was not told to use, until ctx ends. The node uses
// it if the others seem to, and forgets it if nobody has for nextFor.
func (rq *Requests) WatchSecret(ctx context.Context) error {
	tick := timing.NewTicker(watchEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C():
		}
		rq.nextSecretMu.Lock()
		next, at, ok := rq.cfg.Dir.NextSecret()
		var key []byte
		if ok {
			key = next.GossipKey()
		}
		rq.state.Membership.ExpectKey(key)
		switch {
		case !ok:
		case next == rq.cfg.Secret, time.Since(at) > nextFor:
			if err := rq.cfg.Dir.ForgetNextSecret(); err != nil {
				rq.log.WithError(err).Warn("failed to remove the pending cluster secret")
			}
		case time.Since(at) > useAfter && rq.state.Membership.SawOtherSecret():
			rq.cfg.Rekey(next)
		}
		rq.nextSecretMu.Unlock()
	}
}

// storeSecret stores the next secret of the cluster on disk, unless somebody has just had another one stored.
func (rq *Requests) storeSecret(next identity.Secret) error {
	if has, at, ok := rq.cfg.Dir.NextSecret(); ok && has != next && time.Since(at) < nextAlone {
		return api.Errorf(api.Stale, "another rotation of the cluster secret is in progress").WithHint("try again in %s", nextAlone)
	}
	return rq.cfg.Dir.SetNextSecret(next, time.Now())
}

// forgetSecret removes the next secret of the cluster from disk, if it is that one.
func (rq *Requests) forgetSecret(next identity.Secret) error {
	if has, _, ok := rq.cfg.Dir.NextSecret(); ok && has == next {
		return rq.cfg.Dir.ForgetNextSecret()
	}
	return nil
}

// useSecret has this node start again with the next secret of the cluster after useAfter. It fails if that is not the stored one.
func (rq *Requests) useSecret(next identity.Secret) error {
	if has, _, ok := rq.cfg.Dir.NextSecret(); !ok || has != next {
		return errors.New("the node has not stored the new secret")
	}
	time.AfterFunc(useAfter, func() { rq.cfg.Rekey(next) })
	return nil
}
