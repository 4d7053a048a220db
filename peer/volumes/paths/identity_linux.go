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
	var st unix.Statx_t
	if unix.Statx(int(dir.Fd()), "", unix.AT_EMPTY_PATH, unix.STATX_INO|unix.STATX_BTIME, &st) == nil && st.Mask&unix.STATX_BTIME != 0 {
		// The birth time is included, since inode numbers are often reused.
		return fmt.Sprintf("%d/%d.%09d", st.Ino, st.Btime.Sec, st.Btime.Nsec), nil
	}
	var old unix.Stat_t
	err = unix.Fstat(int(dir.Fd()), &old)
	return fmt.Sprint(old.Ino), err
}
