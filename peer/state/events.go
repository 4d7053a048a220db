package state

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/state/events"
)

// newTracker returns the tracker of the core. Its functions are first called when the table and gossip are open.
func (s *State) newTracker() *events.Tracker {
	return events.NewTracker(events.TrackerConfig{
		Core: s.core, ID: s.ID, Log: s.EventLog, Revisions: s.Revisions,
		Isolated:  func() bool { return s.Membership.Isolated() },
		Connected: func(id api.NodeID) bool { return s.RPC.Connected(id) },
		Detected:  func(took time.Duration) { s.Metrics.Detect.Observe(took.Seconds()) },
		Repaired:  func(took time.Duration) { s.Metrics.Repair.Observe(took.Seconds()) },
	})
}

// Tracker returns the tracker of events. It changes together with the core and shares its lock, so it may only be used where the core
// may: inside the Update or Read that has handed out the argument.
func (s *State) Tracker(*core.Core) *events.Tracker { return s.tracker }

// noteQuarantine is the table's callback for records that it has taken out after a long absence of this node. It counts the jobs among
// them, and adds an alarm.
func (s *State) noteQuarantine(a replica.Quarantine) {
	if !slices.ContainsFunc(a.Records, func(r gossip.Record) bool { return !record.IsPin(r.Key) }) {
		return // nobody misses where a removed job had its data
	}
	for _, r := range a.Records {
		if strings.HasPrefix(r.Key, record.JobPrefix) {
			s.Quarantined.Add(1)
		}
	}
	s.addAlarmEvent(alerts.CauseQuarantine,
		fmt.Sprintf("%d records unknown to the other nodes were set aside in %s; to list the jobs that can be restored, run: orch recover", len(a.Records), a.File))
}
