package dirsync

import (
	"os"
	"time"
)

// trust says what the last read of a file proves. A write sets the ctime when it begins, and its data can land much later, such as
// those of a direct write to a slow disk. So the ctime alone does not say that a file is as it was read.
type trust uint8

const (
	unread    trust = iota // nothing: the file has changed since, or may have without a trace
	unsettled              // a write that was under way may have landed since, but a new one changes the ctime
	settled                // it was read long enough after its last change
)

const (
	settleTime        = time.Minute           // after which a write has landed
	ctimeGranularity  = 20 * time.Millisecond // two changes within it can leave the same ctime
	coarseGranularity = 2 * time.Second       // the same on a file system whose times have whole seconds
)

// uptime returns the time on the monotonic clock of the kernel, and is never 0. Package time would not do: a test can make it virtual,
// and writes take real time all the same. It is a variable for tests.
var uptime = monotonic

// isRacy reports whether a change of the inode at this time could leave it the ctime changed.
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

// isQuiet reports whether the last change of a file is at least settleTime ago. That is so for all ctimes before horizon.
func (f *inode) isQuiet(horizon int64) bool {
	return f.ctime < horizon || uptime()-f.ctimeSeen >= settleTime
}

// settle returns what a read of a file proves that begins now. It sees to it that each later write changes the ctime, also one through
// a mapping: there, only the first write to a page after the page was written to the disk does.
func (f *inode) settle(in *os.File, horizon int64) (trust, error) {
	racy, quiet := f.isRacy(f.ctime, time.Now()), f.isQuiet(horizon)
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
