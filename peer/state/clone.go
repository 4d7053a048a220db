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
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// firstCloneStatus tells the core on which address and data directory this agent starts, and returns whether the agent counts as its node,
// as a clone of it, or has to find out. The table has to be open.
func (s *State) firstCloneStatus() members.CloneStatus {
	cfg := s.Config
	o := core.Origin{
		Address: net.JoinHostPort(cfg.Advertise.String(), strconv.Itoa(cmp.Or(cfg.AdvertisePort, cfg.GossipPort))),
		Dir:     cfg.Dir.Path, OnOtherHardware: s.foreign(),
	}
	o.OriginalAddress, o.Clone = cfg.Dir.CloneOf()
	s.lock()
	defer s.unlock()
	s.core.CloneCheck.SetOrigin(o)
	is, _ := s.core.CloneCheck.Status()
	return is
}

// foreign reports whether this data directory may have last been used on another machine. Earlier releases have not noted the hardware:
// then it is enough that this machine does not have the address in the node's member record.
func (s *State) foreign() bool {
	now, before := s.Config.Hardware, s.Config.Dir.Hardware()
	if before.Known() || !now.Known() {
		return now.Differs(before)
	}
	at, err := netip.ParseAddrPort(s.recordedAddress(string(s.ID)))
	return err == nil && !at.Addr().IsLoopback() && !presence.OwnAddress(at.Addr())
}

// recordedAddress returns the address in the member record of a node, or "".
func (s *State) recordedAddress(id string) string {
	return record.MemberAddress(s.Table.Get(record.MemberKey(api.NodeID(id))))
}

// CloneError returns an error that says what to do if this agent is known to run on a clone of another node's data directory, and nil
// otherwise.
func (s *State) CloneError() error {
	s.lock()
	defer s.unlock()
	if is, original := s.core.CloneCheck.Status(); is == members.Clone {
		return s.core.CloneCheck.CloneError(original)
	}
	return nil
}

// OtherBootError returns the error of [State.CloneError] if another agent with this node's key answers now, and nil otherwise.
func (s *State) OtherBootError() error {
	for _, t := range s.Membership.OtherBoots() {
		if t.Answers && !t.CloneStatus.Excluded() {
			s.lock()
			defer s.unlock()
			return s.core.CloneCheck.CloneError(t.GossipAddr().String())
		}
	}
	return nil
}

// AddCloneAlarm adds the event that this node, or its container engine, has turned out to be a clone.
func (s *State) AddCloneAlarm(what string) {
	s.addAlarmEvent(alerts.CauseClone, what)
}
