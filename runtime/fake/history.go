package fake

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/runtime"
)

// Event names what happened to a container.
type Event string

// The events. A container runs between Ran and Ended.
const (
	Starting Event = "starting" // Start was called
	Ran      Event = "ran"
	Signaled Event = "signaled" // Exec was called with a signal
	Stopping Event = "stopping" // Stop was called
	Ended    Event = "ended"    // for whatever reason
	Gone     Event = "gone"     // removed, vanished, replaced, or failed to start
)

// Entry is one line of a Driver's history. The Labels of Starting are those of the attempt that is to start, also if
// that is in the container of an earlier one.
type Entry struct {
	At     time.Time
	Event  Event
	ID     string
	Labels runtime.Labels
}

// History returns all that has happened since New, oldest first.
func (d *Driver) History() []Entry {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.history)
}

// note adds an entry to the history. The caller holds d.mu.
func (d *Driver) note(e Event, c *container) {
	d.history = append(d.history, Entry{At: time.Now(), Event: e, ID: c.ID, Labels: c.Labels})
}
