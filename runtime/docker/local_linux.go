package docker

import (
	"fmt"
	"time"

	"golang.org/x/sys/unix"
)

// diskID identifies the file system at a mount point by the time at which its top directory was created, or returns "". Device
// numbers can change with each boot, and a replacement often gets the same one.
func diskID(point string) string {
	var stat unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, point, 0, unix.STATX_INO|unix.STATX_BTIME, &stat)
	if err != nil || stat.Mask&unix.STATX_BTIME == 0 {
		return ""
	}
	return fmt.Sprintf("%d/%d.%09d", stat.Ino, stat.Btime.Sec, stat.Btime.Nsec)
}

// birthTime returns when a file was created, or the zero time if that is not known.
func birthTime(path string) time.Time {
	var stat unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_BTIME, &stat)
	if err != nil || stat.Mask&unix.STATX_BTIME == 0 {
		return time.Time{}
	}
	return time.Unix(stat.Btime.Sec, int64(stat.Btime.Nsec))
}
