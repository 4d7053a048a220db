package sim

import (
	"strings"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// homeStays makes a node leave the record of where data are in its table when it should remove it.
func homeStays(r, old gossip.Record) gossip.Record {
	if r.Removed && strings.HasPrefix(r.Key, "h/") {
		r.Removed, r.Value = false, old.Value
	}
	return r
}

// inventory checks that some node has forgotten the removal of a job, which was long ago, and where its data were.
// The others need to hear first that all have the removal.
func (s *Sim) inventory(job string) {
	left := ""
	for _, h := range s.hosts {
		if h.agent == nil {
			continue
		}
		j, exists := h.agent.table.Get(record.JobKey(job))
		home, kept := h.agent.table.Get(record.PinKey{Job: job}.Record())
		switch {
		case j.Removed:
			left = j.String()
		case kept && !exists:
			left = home.String()
		default:
			return
		}
	}
	s.violate("hoarded", "all nodes still have %s", left)
}
