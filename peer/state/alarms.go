package state

import (
	"time"

	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/state/events"
)

// Services is the part of a node that carries connections to services.
type Services interface {
	// ServiceFaults says how that has failed. It is called with the core locked.
	ServiceFaults() []alerts.Service
}

// Local measures what the alarms of this node are made of, but for its view, which no event or report needs: see
// [State.Visible]. It has to be called inside the Update or Read that has handed out c.
func (s *State) Local(c *core.Core, services Services) alerts.LocalObservations {
	faults := map[string]string{}
	for name := range s.Drivers {
		faults[name] = c.Machine.DriverFault(name)
	}
	return alerts.LocalObservations{
		ClockOff:       c.Clock.Offset(),
		TableFullSince: s.Table.FullSince(),
		Conflicts:      s.Membership.VersionConflicts(),
		OtherSecret:    s.Membership.SawOtherSecret() && s.Membership.Isolated(),
		DriverFaults:   faults,
		Quarantined:    int(s.Quarantined.Load()),
		Services:       services.ServiceFaults(),
	}
}

// AddTickEvents adds the events about nodes, alarms and vacant slots since the last tick of c, which is locked.
func (s *State) AddTickEvents(c *core.Core, w *world.World, services Services) {
	s.tracker.Tick(w, alerts.Alarms(w, s.Local(c, services)))
}

// addAlarmEvent adds the event of something that has just happened to this node. No event clears it.
func (s *State) addAlarmEvent(cause alerts.Cause, what string) {
	now := time.Now()
	s.EventLog.Add(now, events.Alarm{Kind: cause.Names().Event, Node: s.ID, Name: s.Config.Name, Since: now, What: what}.Event())
}
