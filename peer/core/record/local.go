package record

import "time"

// An exited container that nobody wants is kept for its logs for as long as its job lives, but
// no longer than LogsKept. Of each slot only the last ExitedKept are kept, so that a task that
// fails again and again does not fill the disk.
const (
	LogsKept   = 24 * time.Hour
	ExitedKept = 3
)

// SteadyAfter is how long a task has to run until earlier failures do not count any more.
const SteadyAfter = 10 * time.Minute
