package world

import "time"

// A TableLoss says that the table of this node was damaged or lost.
type TableLoss struct {
	At      time.Time // when that was found out; zero if that is not known
	Dir     string    // the data directory
	Damaged string    // the path under which the damaged file is kept, or ""
}
