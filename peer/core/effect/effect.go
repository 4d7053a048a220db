package effect

import "time"

// An Effect is one operation on the world outside the core that a [flow.Flow] asks for, such as to run a container. It is one of
// the types of this package, or an [action.Lease].
type Effect any

// Pause waits for the given time.
type Pause struct{ For time.Duration }
