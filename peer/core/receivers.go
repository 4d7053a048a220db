package core

import "github.com/exitae337/orchestergo/peer/core/record"

// Receiver returns the record of a receiver of notifications, or nil if there is none. It must not be changed.
func (c *Core) Receiver(name string) *record.Receiver { return c.index.Receiver(name) }

// NeedsNotifier reports whether the table has a receiver of notifications, or a record that was left behind by one. It builds no
// snapshot, so that a cluster without receivers pays nothing for them.
func (c *Core) NeedsNotifier() bool {
	for _, r := range c.index.Receivers {
		if !r.Removed {
			return true
		}
	}
	for _, d := range c.index.Deliveries {
		if !d.Removed {
			return true
		}
	}
	return false
}
