package presence

import "time"

// Lateness returns the longest time by which this node's timers have recently been late.
func (m *Membership) Lateness() time.Duration { return m.overload.Lateness() }
