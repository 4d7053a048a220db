package state

import (
	"cmp"
	"net"
	"strconv"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core"
)

// firstStanding tells the core where this agent starts, and returns whether it counts as its node at first. The table has to be open.
func (p *State) firstStanding() members.Standing {
	cfg := p.Config
	o := core.Origin{
		Address: net.JoinHostPort(cfg.Advertise.String(), strconv.Itoa(cmp.Or(cfg.AdvertisePort, cfg.GossipPort))),
		Dir:     cfg.Dir.Path, Foreign: cfg.Hardware.Differs(cfg.Dir.Hardware()),
	}
	o.Original, o.Clone = cfg.Dir.CloneOf()
	p.Lock()
	defer p.Unlock()
	p.Core.SetOrigin(o)
	is, _ := p.Core.Standing()
	return is
}

// recorded returns the address in the member record of a node, or "".
func (p *State) recorded(id string) string {
	return core.AddressIn(p.Replica.Get(core.MemberKey(api.NodeID(id))))
}

// IfCloned returns an error with the steps to go on if this agent is known to be a clone, and nil otherwise.
func (p *State) IfCloned() error {
	p.Lock()
	defer p.Unlock()
	if is, original := p.Core.Standing(); is == members.Clone {
		return p.Core.CloneError(original)
	}
	return nil
}

// IfTwinned returns the same error if another agent with this node's key answers now.
func (p *State) IfTwinned() error {
	for _, t := range p.Membership.Twins() {
		if t.Answers && !t.Standing.Apart() {
			p.Lock()
			defer p.Unlock()
			return p.Core.CloneError(t.GossipAddr().String())
		}
	}
	return nil
}
