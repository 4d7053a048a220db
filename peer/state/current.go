package state

import (
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
)

// offMembersValue names the value in the table's file that lists the members that are off, one id in each line. Without it, a node that
// starts expects all members.
const offMembersValue = "off-members"

// writtenOffMark follows the id of a member that is written off.
const writtenOffMark = "!"

// loadOffMembers tells the core which members were off when the previous boot ended. The caller holds the lock.
func (s *State) loadOffMembers() {
	s.core.Freshness.LoadDownMembers(parseOffMembers(s.Table.Value(offMembersValue)))
}

func parseOffMembers(lines []byte) core.DownMembers {
	down := core.DownMembers{}
	for line := range strings.FieldsSeq(string(lines)) {
		id, writtenOff := strings.CutSuffix(line, writtenOffMark)
		down[api.NodeID(id)] = writtenOff
	}
	return down
}

// KeepViewCurrent begins the syncs with which the core catches up, and has the members that are off stored. It waits for neither. It
// has to be called inside [State.Update], after each tick.
func (s *State) KeepViewCurrent(c *core.Core, now time.Time) {
	for _, id := range c.Freshness.DueSyncs(now) {
		if pid, err := s.RPC.PeerID(id); err == nil {
			s.Table.StartSync(pid, s.Wake)
		}
	}
	if down, changed := c.Freshness.DownMembersToStore(); changed {
		var lines []byte
		for id, writtenOff := range down {
			if writtenOff {
				id += writtenOffMark
			}
			lines = append(lines, id+"\n"...)
		}
		s.Table.QueueValue(offMembersValue, lines)
	}
}
