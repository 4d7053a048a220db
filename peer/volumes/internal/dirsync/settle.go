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

// isRacy reports whether a ctime is so recent that another change of the file could leave the same ctime.
func (f *inode) isRacy(ctime int64, now time.Time) bool {
	granularity := granularityOf(ctime)

	// A ctime in the future means that the clock was set back. It is trusted once it has not changed for long enough.
	inFuture := ctime > now.Add(granularity).UnixNano()
	if inFuture && ctime == f.ctime && f.isQuiet(noCutoff) {
		return false
	}
	return ctime > now.Add(-granularity).UnixNano()
}

// granularityOf guesses the timestamp granularity of a file system from one of its ctimes.
func granularityOf(ctime int64) time.Duration {
	if ctime%int64(time.Second) == 0 {
		return coarseGranularity
	}
	return ctimeGranularity
}

// noCutoff makes isQuiet rely on the monotonic clock.
const noCutoff = 0

// isQuiet reports whether the file last changed at least settleTime ago. Every ctime before cutoff counts as that old.
func (f *inode) isQuiet(cutoff int64) bool {
	return f.ctime < cutoff || uptime()-f.ctimeSeen >= settleTime
}

// flushAndAssess flushes a file that is about to be read, and returns whether that read will be final (settled) or may
// have to be repeated. A file whose ctime is before quietCutoff is assumed to have no write in progress.
func (f *inode) flushAndAssess(file *os.File, quietCutoff int64) (trust, error) {
	racy := f.isRacy(f.ctime, time.Now())
	quiet := f.isQuiet(quietCutoff)

	// After a flush, any further write changes the ctime. Through mmap, only the first write to a clean page does.
	if err := flush(file); err != nil {
		return unread, err
	}
	st, err := statFile(file)
	if err != nil {
		return unread, err
	}

	if racy || !f.matches(st) {
		return unread, nil // the file may have changed since the scan
	}
	if !quiet {
		return unsettled, nil // a write may still be in flight
	}
	return settled, nil
}
