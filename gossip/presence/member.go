package presence

import (
	"net/netip"
	"strconv"
	"strings"

	"github.com/hashicorp/serf/serf"

	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// validBoot reports whether boot can be that in the name of a node in Serf, "<node ID>.<boot>". The node ID alone
// would cause trouble. If a node restarts with a new address, the others take it for an impostor,
// and Serf shuts it down. If it restarts quickly with the same address, nobody notices that it had
// stopped.
func validBoot(boot string) bool {
	other := func(r rune) bool { return (r < 'a' || r > 'z') && (r < '0' || r > '9') }
	return boot != "" && len(boot) <= 32 && !strings.ContainsFunc(boot, other)
}

func serfName(id, boot string) string { return id + "." + boot }

func splitSerfName(name string) (id, boot string, ok bool) {
	id, boot, ok = strings.Cut(name, ".")
	return id, boot, ok && wire.ValidID(id) && validBoot(boot)
}

// parseMember converts a member of Serf. ok is false if it is not a node of orch.
func parseMember(s serf.Member) (m members.Member, ok bool) {
	switch s.Status {
	case serf.StatusAlive, serf.StatusLeaving:
		m.Status = members.Alive
	case serf.StatusFailed:
		m.Status = members.Failed
	case serf.StatusLeft:
		m.Status = members.Left
	default:
		return m, false
	}
	m.ID, m.Boot, ok = splitSerfName(s.Name)
	if !ok {
		return m, false
	}
	addr, ok := netip.AddrFromSlice(s.Addr)
	if !ok {
		return m, false
	}
	m.Addr, m.GossipPort = addr.Unmap(), int(s.Port)
	started, err1 := strconv.ParseInt(s.Tags[tagStarted], 36, 64)
	peerPort, err2 := strconv.ParseUint(s.Tags[tagPeerPort], 10, 16)
	m.CloneStatus = members.CloneStatus(s.Tags[tagCloneStatus])
	if m.CloneStatus.Excluded() {
		peerPort, err2 = 0, nil
	}
	m.Versions, ok = parseWire(s.Tags[tagWire])
	if err1 != nil || err2 != nil || !ok {
		return m, false
	}
	m.Started, m.PeerPort = started, int(peerPort)
	m.Tags = make(map[string]string, len(s.Tags))
	for k, v := range s.Tags {
		if !strings.HasPrefix(k, ".") {
			m.Tags[k] = v
		}
	}
	return m, true
}
