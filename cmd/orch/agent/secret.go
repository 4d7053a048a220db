package agent

import (
	"context"
	"errors"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/presence"
	"github.com/exitae337/orchestergo/peer/identity"
)

// rekey asks the agent's main loop to restart the node with a new secret of its cluster, and returns at once.
func (a *agent) rekey(s identity.Secret) {
	select {
	case a.rekeys <- s:
	default: // a restart with a new secret is pending already
	}
}

// changeSecret stores a new secret of the cluster and restarts the node with it. Tasks keep running.
func (a *agent) changeSecret(ctx context.Context, s identity.Secret) error {
	if s == a.node.to.secret {
		return nil
	}
	if err := a.dir.SetSecret(s); err != nil {
		a.Log.WithError(err).Error("failed to save the new cluster secret; will retry when other nodes use it")
		return nil
	}
	a.Log.Warn("the cluster secret changed; restarting the node (tasks keep running)")
	a.node.to.secret = s
	return a.restartNode(ctx)
}

// rejoinWithSecret restarts the node with a secret that its cluster got while the node was away. The node begins with an empty
// table, since it may have met a machine that was put out of the cluster, which could have written anything into the old one. If it
// does not meet the others with the new secret, it goes back to its old secret and table.
func (a *agent) rejoinWithSecret(ctx context.Context, r switchRequest) error {
	old := a.node.to
	a.front.Set(nil)
	a.ended = append(a.ended, a.node.Boot)
	if err := a.node.end(); err != nil {
		r.reply <- switched{err: err}
		return err
	}
	err := a.dir.HideTable()
	if err == nil {
		err = a.startNode(ctx, r.to)
	}
	if err == nil {
		if err = a.node.AwaitReady(ctx, r.to.timeout); err == nil {
			a.quarantineFormerJobs()
			r.reply <- switched{node: a.node}
			return nil
		}
		a.front.Set(nil)
		if ended := a.node.end(); ended != nil {
			a.Log.WithError(ended).Warn("the node did not stop cleanly")
		}
	}
	code := api.JoinFailed
	if errors.Is(err, presence.ErrWrongToken) {
		code = api.WrongToken
	}
	r.reply <- switched{err: api.Errorf(code, "%v", err).WithHint("this node keeps its previous cluster secret")}
	if err := a.dir.ShowTable(); err != nil {
		return err
	}
	return a.startNode(ctx, membership{secret: old.secret, seeds: old.seeds})
}

// quarantineFormerJobs quarantines the jobs that only the node's table from before the change of secret has, so that orch recover
// can restore them.
func (a *agent) quarantineFormerJobs() {
	recs, err := a.dir.FormerTable(a.Log)
	if err == nil {
		err = a.node.SetAside(recs)
	}
	if err != nil {
		a.Log.WithError(err).Error("failed to set aside the jobs that existed only on this node; they are lost")
	}
}
