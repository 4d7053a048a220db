package state

import (
	"cmp"
	"net"
	"net/netip"
	"strconv"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/gossip/presence"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// firstStanding tells the core where this agent starts, and returns whether it counts as its node at first. The table has to be open.
func (p *State) firstStanding() members.Standing {
	cfg := p.Config
	o := core.Origin{
		Address: net.JoinHostPort(cfg.Advertise.String(), strconv.Itoa(cmp.Or(cfg.AdvertisePort, cfg.GossipPort))),
		Dir:     cfg.Dir.Path, Foreign: p.foreign(),
	}
	o.Original, o.Clone = cfg.Dir.CloneOf()
	p.Lock()
	defer p.Unlock()
	p.Core.SetOrigin(o)
	is, _ := p.Core.Standing()
	return is
}

// foreign reports whether the node may have last acted on another machine. Earlier releases have not noted the hardware: then it
// is enough that this machine does not have the recorded address.
func (p *State) foreign() bool {
	now, before := p.Config.Hardware, p.Config.Dir.Hardware()
	if before.Known() || !now.Known() {
		return now.Differs(before)
	}
	at, err := netip.ParseAddrPort(p.recorded(string(p.ID)))
	return err == nil && !at.Addr().IsLoopback() && !presence.OwnAddress(at.Addr())
}

// recorded returns the address in the member record of a node, or "".
func (p *State) recorded(id string) string {
	return record.AddressIn(p.Replica.Get(record.MemberKey(api.NodeID(id))))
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
