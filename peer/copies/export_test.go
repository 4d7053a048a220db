package copies

import "time"

// SetBusyEvery sets how often a node says that it is still at work. It must not be called while copies are made.
func SetBusyEvery(d time.Duration) { busyEvery = d }
