package dirsync

import (
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// A swap on a file system that cannot exchange names, and its steps.
var (
	SwapByRenames = swapByRenames
	SwapSteps     = swapSteps
)

// RememberTimes makes it as if the last round had found the times that the file of that name has now.
func (s *Source) RememberTimes(name string, file *os.File) error {
	st, err := statAt(file, "", false)
	f := s.lookup(name)
	f.ctime, f.mtime = st.ctime, st.Modified
	return err
}

// AdvanceClocks moves both clocks ahead until the test ends. No round may be going on.
func AdvanceClocks(t testing.TB, d time.Duration) {
	ahead(t, &uptime, d)
	ahead(t, &wallTime, d)
}

// SetClock sets the wall clock ahead until the test ends, and has its timer say so once.
func SetClock(t testing.TB, d time.Duration) {
	timer, err := unix.Eventfd(1, unix.EFD_NONBLOCK|unix.EFD_CLOEXEC)
	if err != nil {
		t.Fatal(err)
	}
	before := wall
	wall = &clock{timer: timer, steady: before.steady}
	t.Cleanup(func() { wall, _ = before, unix.Close(timer) })
	ahead(t, &wallTime, d)
}

func ahead(t testing.TB, clock *func() time.Duration, d time.Duration) {
	before := *clock
	*clock = func() time.Duration { return before() + d }
	t.Cleanup(func() { *clock = before })
}
