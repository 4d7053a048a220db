package agent

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/presence"
)

// A switchRequest asks the agent to move its node to another cluster.
type switchRequest struct {
	to    membership
	reply chan switched // capacity 1, so that replying never blocks
}

// switched is the reply to a switchRequest: the node in its new cluster once it is ready, or an error.
type switched struct {
	node *node
	err  error
}

// switchCluster asks the agent's main loop to move the node to another cluster, and waits for the result. API handlers call it;
// agent is the context of the agent, and ctx that of the request.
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
		notes := slices.DeleteFunc([]string{s.node.note, s.node.filterNote()}, func(note string) bool { return note == "" })
		return api.Joined{Cluster: c, Note: strings.Join(notes, "; ")}, err
	case <-ctx.Done():
		return api.Joined{}, ctx.Err()
	}
}

// answered replies to r and returns true if n is not to move: with success if it is in the requested cluster already, and with an
// error if its own cluster has other members or jobs. Otherwise it returns false without replying.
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
		return a.rejoinWithSecret(ctx, r)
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
		return a.startNode(ctx, membership{secret: old.to.secret, seeds: old.to.seeds})
	}
	_, member, err := a.dir.Secret()
	if err != nil {
		r.reply <- switched{err: err}
		return err
	}

	// A failed join has deleted the old cluster's state, so the node would create that cluster again.
	old.to.open = old.isOpenByChoice()
	if err := a.replaceNode(ctx, r.to); err != nil {
		a.Log.WithError(err).Warn("failed to join the other cluster; returning to the previous cluster")
		code := api.JoinFailed
		if errors.Is(err, presence.ErrWrongToken) {
			code = api.WrongToken
		}
		r.reply <- switched{err: api.Errorf(code, "%v", err).WithHint("this node is returning to its previous cluster")}
		return a.goBack(ctx, old.to, member)
	}
	a.Log.WithField("cluster", r.to.secret.ClusterID()).Info("joined")
	r.reply <- switched{node: a.node}
	return nil
}

// replaceNode deletes the previous cluster's data, starts a node in the cluster of to, and returns when that node is ready.
func (a *agent) replaceNode(ctx context.Context, to membership) error {
	if err := a.dir.Forget(); err != nil {
		return err
	}
	if err := a.startNode(ctx, to); err != nil {
		return err
	}
	if err := a.node.AwaitReady(ctx, to.timeout); err != nil {
		a.front.Set(nil)
		a.withdraw(ctx, a.node)
		return errors.Join(err, a.node.end())
	}
	return nil
}

// goBack starts the node again in its previous cluster after joining another has failed. Member says that it had been a member
// there, and so the only one.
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
		return a.startNode(ctx, to)
	}
}
