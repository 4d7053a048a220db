package snapshot

import "testing"

var ReadStep, WriteStep = readStep, writeStep

// SetFree replaces what tells how many bytes the disk has free.
func (s *Store) SetFree(free func() int64) { s.free = free }

// Crash closes all files, and leaves the disk as it is, as a process does that is killed.
func (s *Store) Crash() error {
	_ = s.closeDelta()
	return s.Close()
}

// NewProcess has the rest of a test run as if the agent had started anew. The test must not be parallel.
func NewProcess(t *testing.T) {
	old := process
	process += "+"
	t.Cleanup(func() { process = old })
}
