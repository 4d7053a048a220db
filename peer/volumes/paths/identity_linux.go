package paths

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// Identity returns a string that identifies the volume's data directory, even across reboots. It changes if the directory is recreated or
// replaced by one on another disk.
func (p *Parent) Identity() (string, error) {
	dir, err := p.Open(p.Data)
	if err != nil {
		return "", err
	}
	defer dir.Close()
	fd := int(dir.Fd())

	// Include the birth time if possible, since inode numbers are often reused.
	var statx unix.Statx_t
	err = unix.Statx(fd, "", unix.AT_EMPTY_PATH, unix.STATX_INO|unix.STATX_BTIME, &statx)
	hasBirthTime := err == nil && statx.Mask&unix.STATX_BTIME != 0
	if hasBirthTime {
		return fmt.Sprintf("%d/%d.%09d", statx.Ino, statx.Btime.Sec, statx.Btime.Nsec), nil
	}

	// Fall back to the inode number alone.
	var stat unix.Stat_t
	err = unix.Fstat(fd, &stat)
	return fmt.Sprint(stat.Ino), err
}
