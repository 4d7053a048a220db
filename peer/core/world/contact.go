package world

import (
	"maps"
	"slices"
	"strings"
	"time"
)

// Contact is what a node remembers of another one between two turns.
type Contact struct {
	Seen         bool      // it was alive since this node started
	ActingBoot   string    // the run of its agent that was last seen to act
	ActingSince  time.Time // when that was first seen
	MetAt        time.Time // when the two were last known to have compared tables
	AbsentSince  time.Time // when it was first seen to be away; zero while it is alive
	GoodbyeBoot  string    // the run of its agent that said it would be back
	GoodbyeUntil time.Time // until when it is waited for

	Drivers map[string]time.Time // those it has had, and since when each does not work; zero while it does. The map never changes
	Offer   *Offer               // nil while it is away
}

// NoteDrivers sets which drivers a live node had and cannot use any more. An agent that starts may have
// other drivers than the one before, but it also has those that it says do not work: without them it
// cannot look after its tasks, and does not get ready.
func (n *Node) NoteDrivers(now time.Time) {
	had := slices.Collect(maps.Keys(n.Contact.Drivers))
	if n.State == StateStarting {
		had = n.blamed()
	}
	drivers := make(map[string]time.Time, len(n.Drivers))
	for _, d := range n.Drivers {
		drivers[d] = time.Time{}
	}
	for _, d := range had {
		if slices.Contains(n.Drivers, d) {
			continue
		}
		since := n.Contact.Drivers[d]
		if since.IsZero() {
			since = now
		}
		if n.LostDrivers == nil {
			n.LostDrivers = map[string]time.Time{}
		}
		drivers[d], n.LostDrivers[d] = since, since
	}
	n.Contact.Drivers = drivers
}

// blamed lists the drivers that the node says it cannot use.
func (n *Node) blamed() (drivers []string) {
	for _, fault := range strings.Split(n.Fault, "; ") {
		if driver, _, ok := strings.Cut(fault, ": "); ok && !strings.Contains(driver, " ") {
			drivers = append(drivers, driver)
		}
	}
	return drivers
}
