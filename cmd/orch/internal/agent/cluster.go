package agent

import (
	"context"
	"errors"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/presence"
)

// A switchRequest asks the agent to move its node to another cluster.
type switchRequest struct {
	to    membership
	reply chan switched // has room for one
}

// switched is the new node, once it is ready, or an error.
type switched struct {
	node *node
	err  error
}

// switchCluster has the agent move its node to another cluster, and waits for that.
// It is called from the API, with the context of the request and that of the agent.
func (a *agent) switchCluster(agent, ctx context.Context, to membership) (api.Joined, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(agent, cancel)()
	r := switchRequest{to: to, reply: make(chan switched, 1)}
	select {
	case a.switches <- r:
	case <-ctx.Done():
		return api.Joined{}, ctx.Err()
	}
	select {
	case s := <-r.reply:
		if s.err != nil {
			return api.Joined{}, s.err
		}
		c, err := s.node.Cluster(ctx)
		return api.Joined{Cluster: c}, err
	case <-ctx.Done():
		return api.Joined{}, ctx.Err()
	}
}

// answered replies to r and returns true if n need not or must not move: it is in the
// cluster already, or it has members or jobs by now.
func (r switchRequest) answered(n *node) bool {
	if n.to.secret == r.to.secret {
		r.reply <- switched{node: n}
		return true
	}
	err := n.Unbound()
	if err != nil {
		r.reply <- switched{err: err}
	}
	return err != nil
}

// handleSwitch moves the node to another cluster, or back to its own if it cannot
// join the other. An error ends the agent.
func (a *agent) handleSwitch(ctx context.Context, r switchRequest) error {
	old := a.node
	if r.to.secret != old.to.secret && r.to.secret.ClusterID() == old.to.secret.ClusterID() {
		return a.takeSecret(ctx, r)
	}
	if r.answered(old) {
		return nil
	}
	a.Log.WithField("cluster", r.to.secret.ClusterID()).Info("joining another cluster")
	a.front.Set(nil)
	if err := old.end(); err != nil {
		r.reply <- switched{err: err}
		return err
	}
	if r.answered(old) { // it got a job before it stopped
		return a.enter(ctx, membership{secret: old.to.secret, seeds: old.to.seeds})
	}
	_, member, err := a.dir.Secret()
	if err != nil {
		r.reply <- switched{err: err}
		return err
	}
	if err := a.replaceNode(ctx, r.to); err != nil {
		a.Log.WithError(err).Warn("the other cluster was not joined: going back")
		code := api.JoinFailed
		if errors.Is(err, presence.ErrWrongToken) {
			code = api.WrongToken
		}
		r.reply <- switched{err: api.Errorf(code, "%v", err).WithHint("this node goes back to its own cluster")}
		return a.goBack(ctx, old.to, member)
	}
	a.Log.WithField("cluster", r.to.secret.ClusterID()).Info("joined")
	r.reply <- switched{node: a.node}
	return nil
}

// replaceNode starts a node in another cluster, without the data of the last one, and
// returns when it is ready.
func (a *agent) replaceNode(ctx context.Context, to membership) error {
	if err := a.dir.Forget(); err != nil {
		return err
	}
	if err := a.enter(ctx, to); err != nil {
		return err
	}
	if err := a.node.AwaitReady(ctx, to.timeout); err != nil {
		a.front.Set(nil)
		a.withdraw(ctx, a.node)
		return errors.Join(err, a.node.end())
	}
	return nil
}

// goBack starts the node again in the cluster that it was in before. If it was a
// member there, it was the only one.
func (a *agent) goBack(ctx context.Context, to membership, member bool) error {
	if err := a.dir.Forget(); err != nil {
		return err
	}
	to.fresh, to.timeout = member, 0
	if member {
		if err := a.dir.SetSecret(to.secret); err != nil {
			return err
		}
	}
	select {
	case <-ctx.Done(): // the next agent starts from here
		return nil
	default:
		return a.enter(ctx, to)
	}
}
