package sim

import (
	"github.com/exitae337/orchestergo/peer/core/record"
)

// checkExpired checks that at least one node has expired both the tombstone and the pin of a job that was removed long ago. The others
// need to hear first that all have the tombstone.
func (s *Sim) checkExpired(job string) {
	left := ""
	for _, h := range s.hosts {
		if h.agent == nil {
			continue
		}
		j, exists := h.agent.table.Get(record.JobKey(job))
		pin, kept := h.agent.table.Get(record.PinKey{Job: job}.TableKey())
		switch {
		case j.Removed:
			left = j.String()
		case kept && !exists:
			left = pin.String()
		default:
			return
		}
	}
	s.violate("hoarded", "all nodes still have %s", left)
}
