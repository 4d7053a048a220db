package agent

import (
	"context"
	"errors"

	"github.com/exitae337/orchestergo/gossip/presence"
)

// A node that the others cannot reach would be declared dead again and again. So a new node is on probation, and not a member, until a
// member has dialled it back, or it is clear that all members can do without that. With a timeout for joining, agent.join does that test.
// Without one, node.admit waits for a member for as long as it takes.

// A refusal says that a member could not dial back a node that is on probation.
type refusal struct {
	by  string // the address of the member
	err error
}

// awaitsAdmission reports whether the node starts on probation, until some member dials it back: it joins an existing cluster for
// the first time, and without a timeout.
func (a *agent) awaitsAdmission(to membership) (bool, error) {
	_, member, err := a.dir.Secret()
	return to.timeout == 0 && !to.fresh && !member, err
}

// admit waits until a member has tried to dial n back. It then sets n.admitted, or sends the failure to n.refused. It returns early
// if ctx ends.
func (n *node) admit(ctx context.Context) {
	member, err := n.AwaitAdmission(ctx)
	switch {
	case err == nil:
		n.admitted.Store(true)
	case errors.Is(err, presence.ErrUnreachable):
		n.refused <- refusal{by: member.String(), err: err}
	}
}

// handleRefusal handles a member's failure to dial back a node on probation. If this machine reaches the member from another address
// than the advertised one, and the user did not choose that, it restarts the node there, but only once. Otherwise the node joins from
// behind NAT, or handleRefusal returns the error with which the agent ends.
func (a *agent) handleRefusal(ctx context.Context, r refusal) error {
	if !a.addressIsGiven() && !a.known.corrected {
		if better, found := addressTowards(ctx, r.by, a.known.at); found {
			a.withdraw(ctx, a.node)
			a.known.corrected = true
			return a.moveTo(ctx, better)
		}
	}
	note, err := a.node.AdmitBehindNAT(r.err)
	if err != nil {
		a.withdraw(ctx, a.node)
		return err
	}
	a.node.admitted.Store(true)
	a.Log.Warn(note)
	return nil
}
