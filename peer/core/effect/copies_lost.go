package effect

import "time"

// ReadSnapshotTime finds out which moment the copies of a load on this node show.
type ReadSnapshotTime struct {
	Volumes []string

	SnapshotTime time.Time // zero if one of them is not whole
	Damaged      bool      // files of one are missing, or known to differ from their checksums
}
