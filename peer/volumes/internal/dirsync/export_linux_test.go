package dirsync

import (
	"maps"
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

// RememberTimes makes the Source believe that its last round saw the times that the named file has now.
func (s *Source) RememberTimes(name string, file *os.File) error {
	st, err := statAt(file, "", false)
	f := s.lookup(name)
	f.ctime, f.mtime = st.ctime, st.Modified
	return err
}

// AdvanceClocks moves the monotonic and the wall clock ahead until the test ends. No round may be running.
func AdvanceClocks(t testing.TB, d time.Duration) {
	ahead(t, &uptime, d)
	ahead(t, &wallTime, d)
}

// SetClock moves the wall clock ahead until the test ends, and makes the timerfd report once that the clock was set.
func SetClock(t testing.TB, d time.Duration) {
	timer, err := unix.Eventfd(1, unix.EFD_NONBLOCK|unix.EFD_CLOEXEC)
	if err != nil {
		t.Fatal(err)
	}
	before := wall
	wall = &clock{timer: timer, steadySince: before.steadySince}
	t.Cleanup(func() { wall, _ = before, unix.Close(timer) })
	ahead(t, &wallTime, d)
}

func ahead(t testing.TB, clock *func() time.Duration, d time.Duration) {
	before := *clock
	*clock = func() time.Duration { return before() + d }
	t.Cleanup(func() { *clock = before })
}

// FileSum returns the checksum of a whole file, given its size and the hashes of its blocks as listed in [State.Sums]. The result depends
// only on the content, and is never 0.
func FileSum(size int64, blocks []uint64) uint64 {
	sum := newFileSum(size)
	for i, one := range blocks {
		sum.add(int64(i), one)
	}
	return sum.value()
}

// Scan reads a tree to which nobody writes, and returns its state, with all files in Sums.
func Scan(root *os.Root) (State, error) {
	state, err := ScanSparse(root)
	return state.dense(), err
}

// State reads all files of the target and returns what it has, as [Scan] does.
func (t *Target) State() (State, error) {
	state, err := t.SparseState()
	return state.dense(), err
}

// dense returns the state with the hashes in Sparse expanded into Sums.
func (s State) dense() State {
	sums := map[uint64][]uint64{}
	maps.Copy(sums, s.Sums)
	for _, entry := range s.Entries {
		if _, isSparse := s.Sparse[entry.ID]; isSparse {
			hashes := s.sumsOf(entry)
			sums[entry.ID] = hashes.dense(entry.Size)
		}
	}
	return State{Entries: s.Entries, Sums: sums}
}

// CopyNonZero is how [CopySparse] copies on a file system that does not report holes.
var CopyNonZero = copyNonZero
