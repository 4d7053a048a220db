package dirsync

import (
	"os"
	"time"
)

// trust says how far the last read of a file can be relied on. A write sets the ctime when it begins, and its data can land much later,
// for example with direct I/O to a slow disk. So an unchanged ctime alone does not prove that a file is as it was read.
type trust uint8

const (
	unread    trust = iota // the file has changed since the last read, or may have without a trace
	unsettled              // a write that was in flight during the read may have landed since; a new one would change the ctime
	settled                // the file was read at least settleTime after its last change
)

const (
	settleTime        = time.Minute           // how long a write is assumed to be in flight at most
	ctimeGranularity  = 20 * time.Millisecond // two changes within this time can leave the same ctime
	coarseGranularity = 2 * time.Second       // ctimeGranularity on a file system with timestamps in whole seconds
)

// uptime returns the time on the kernel's monotonic clock, and is never 0. It avoids package time, which tests can make virtual while
// writes still take real time. Tests replace it.
var uptime = monotonic

// isRacy reports whether the ctime changed is so close to now that another change of the file could leave the same ctime.
func (f *inode) isRacy(changed int64, now time.Time) bool {
	within := ctimeGranularity
	if changed%int64(time.Second) == 0 {
		within = coarseGranularity
	}
	ahead := changed > now.Add(within).UnixNano() // the clock was set back
	if ahead && changed == f.ctime && f.isQuiet(0) {
		return false
	}
	return changed > now.Add(-within).UnixNano()
}

// isQuiet reports whether the file last changed at least settleTime ago. Every ctime before horizon counts as that old.
func (f *inode) isQuiet(horizon int64) bool {
	return f.ctime < horizon || uptime()-f.ctimeSeen >= settleTime
}

// settle returns the trust that a read of the file deserves if it begins now. It first flushes dirty pages, so that every later write
// changes the ctime: through mmap, only the first write to a clean page does.
func (f *inode) settle(in *os.File, horizon int64) (trust, error) {
	racy := f.isRacy(f.ctime, time.Now())
	quiet := f.isQuiet(horizon)
	if err := flush(in); err != nil {
		return unread, err
	}
	st, err := statAt(in, "", false)
	switch {
	case err != nil || racy || !f.matches(st):
		return unread, err
	case quiet:
		return settled, nil
	}
	return unsettled, nil
}
