package dirsync

import (
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// Nanoseconds since 1970 overflow an int64 in 2262, and file systems store later times. So [Entry.Modified] counts microseconds from
// farSeconds on, in both directions. Earlier releases take such a value for a time between 2255 and 2262.
const (
	farSeconds  = 9_000_000_000 // in March 2255
	farNanos    = farSeconds * 1_000_000_000
	lastSeconds = farSeconds + 220_000_000_000 // about the year 9200, which stands for all later times
)

// EncodeTime returns t as a value of [Entry.Modified].
func EncodeTime(t time.Time) int64 {
	seconds := min(max(t.Unix(), -lastSeconds), lastSeconds)
	micros := int64(t.Nanosecond() / 1000)
	switch {
	case seconds >= farSeconds:
		return farNanos + (seconds-farSeconds)*1e6 + micros
	case seconds < -farSeconds:
		return -farNanos + (seconds+farSeconds)*1e6 + micros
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
		return fmt.Errorf("%s has modification time %s: %w", base, e.ModTime().UTC(), err)
	}
	return unix.UtimesNanoAt(int(dir.Fd()), base, []unix.Timespec{at, at}, unix.AT_SYMLINK_NOFOLLOW)
}
