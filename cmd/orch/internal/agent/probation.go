package agent

import (
	"context"
	"errors"

	"github.com/exitae337/orchestergo/gossip/presence"
)

// A node that the others cannot reach, as behind NAT, would be declared dead again and again. So a new node is on probation,
// and no member, until one has dialled it back. With a timeout, join sees to that. Without one, the node waits for a member
// for as long as it takes.

// A refusal says that a member does not reach a node on probation.
type refusal struct {
	by  string // the address of the member
	err error
}

// awaitsAdmission reports whether a node of that membership has to be dialled back by whichever member it meets.
func (a *agent) awaitsAdmission(to membership) (bool, error) {
	_, member, err := a.dir.Secret()
	return to.timeout == 0 && !to.fresh && !member, err
}

// admit ends the probation of n, or tells the main loop why it cannot. It returns early if ctx ends.
func (n *node) admit(ctx context.Context) {
	member, err := n.AwaitAdmission(ctx)
	switch {
	case err == nil:
		n.admitted.Store(true)
	case errors.Is(err, presence.ErrUnreachable):
		n.refused <- refusal{by: member.String(), err: err}
	}
}

// handleRefusal starts the node again, once, if this machine reaches the member from another address than the node's.
// Otherwise it returns the error with which the agent ends.
func (a *agent) handleRefusal(ctx context.Context, r refusal) error {
	a.withdraw(ctx, a.node)
	if a.addressIsGiven() || a.known.corrected {
		return r.err
	}
	better, found := addressTowards(ctx, r.by, a.known.at)
	if !found {
		return r.err
	}
	a.known.corrected = true
	return a.moveTo(ctx, better)
}
