package dirsync

import (
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// Nanoseconds since 1970 overflow an int64 in 2262, and file systems store later times. So [Entry.Modified] counts microseconds from
// farSeconds on, in both directions.
const (
	farSeconds  = 9_000_000_000 // in March 2255
	farNanos    = farSeconds * 1_000_000_000
	lastSeconds = farSeconds + 220_000_000_000 // about the year 9200, which stands for all later times
)

// EncodeTime converts t to a value of [Entry.Modified], normally nanoseconds since 1970. Times more than farSeconds from
// 1970 could overflow, so the excess is counted in microseconds.
func EncodeTime(t time.Time) int64 {
	seconds := t.Unix()
	micros := int64(t.Nanosecond() / 1000)

	if seconds >= farSeconds {
		excessSeconds := min(seconds, lastSeconds) - farSeconds
		return farNanos + excessSeconds*1e6 + micros
	}
	if seconds < -farSeconds {
		excessSeconds := max(seconds, -lastSeconds) + farSeconds
		return -farNanos + excessSeconds*1e6 + micros
	}
	return t.UnixNano()
}

// ModTime returns the time for which e.Modified stands.
func (e Entry) ModTime() time.Time {
	switch {
	case e.Modified >= farNanos:
		return time.UnixMicro(e.Modified - farNanos + farSeconds*1e6)
	case e.Modified < -farNanos:
		return time.UnixMicro(e.Modified + farNanos - farSeconds*1e6)
	}
	return time.Unix(0, e.Modified)
}

// SetTime gives the name base in dir the mtime of e, also as its atime. It does not follow a symbolic link.
func SetTime(dir *os.File, base string, e Entry) error {
	at, err := unix.TimeToTimespec(e.ModTime())
	if err != nil {
		return fmt.Errorf("cannot set the modification time of %s to %s: %w", base, e.ModTime().UTC(), err)
	}
	return unix.UtimesNanoAt(int(dir.Fd()), base, []unix.Timespec{at, at}, unix.AT_SYMLINK_NOFOLLOW)
}
