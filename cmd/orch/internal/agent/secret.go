package agent

import (
	"context"
	"errors"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/presence"
	"github.com/exitae337/orchestergo/peer/identity"
)

// rekey has the main loop start the node again with another secret of its cluster. It returns at once.
func (a *agent) rekey(s identity.Secret) {
	select {
	case a.rekeys <- s:
	default: // it is about to
	}
}

// changeSecret starts the node again with another secret of its cluster. Its tasks go on.
func (a *agent) changeSecret(ctx context.Context, s identity.Secret) error {
	if s == a.node.to.secret {
		return nil
	}
	if err := a.dir.SetSecret(s); err != nil {
		a.Log.WithError(err).Error("this node cannot store the new secret of its cluster, and tries again when the others use it")
		return nil
	}
	a.Log.Warn("the cluster has another secret: the node starts again with it, and its tasks go on")
	a.node.to.secret = s
	return a.restartNode(ctx)
}

// takeSecret starts the node again with a secret that its cluster got while the node was away. It begins without a table,
// since it may have met the stolen machine meanwhile, which could have written anything into it. If it does not meet the
// others with the new secret, it goes back to the one that it has.
func (a *agent) takeSecret(ctx context.Context, r switchRequest) error {
	old := a.node.to
	a.front.Set(nil)
	a.ended = append(a.ended, a.node.Boot)
	if err := a.node.end(); err != nil {
		r.reply <- switched{err: err}
		return err
	}
	err := a.dir.HideTable()
	if err == nil {
		err = a.enter(ctx, r.to)
	}
	if err == nil {
		if err = a.node.AwaitReady(ctx, r.to.timeout); err == nil {
			a.setAside()
			r.reply <- switched{node: a.node}
			return nil
		}
		a.front.Set(nil)
		if ended := a.node.end(); ended != nil {
			a.Log.WithError(ended).Warn("the node did not stop well")
		}
	}
	code := api.JoinFailed
	if errors.Is(err, presence.ErrWrongToken) {
		code = api.WrongToken
	}
	r.reply <- switched{err: api.Errorf(code, "%v", err).WithHint("this node keeps the secret that it had")}
	if err := a.dir.ShowTable(); err != nil {
		return err
	}
	return a.enter(ctx, membership{secret: old.secret, seeds: old.seeds})
}

// setAside keeps the jobs that only the former table of this node had.
func (a *agent) setAside() {
	recs, err := a.dir.FormerTable(a.Log)
	if err == nil {
		err = a.node.SetAside(recs)
	}
	if err != nil {
		a.Log.WithError(err).Error("jobs that only this node knew are lost")
	}
}
