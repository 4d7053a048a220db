package agent

import "context"

// awaitClock does nothing, because a Mac has a hardware clock.
func (a *agent) awaitClock(context.Context) {}
