package snapshot

import "testing"

var ReadStep, WriteStep = readStep, writeStep

// SetFree replaces what tells how many bytes the disk has free.
func (s *Store) SetFree(free func() int64) { s.free = free }

// Die closes all files, and leaves the disk as it is, as a process does that is killed.
func (s *Store) Die() error {
	_ = s.endDifference()
	return s.Close()
}

// NewProcess has the rest of a test run as if the agent had started anew. The test must not be parallel.
func NewProcess(t *testing.T) {
	old := process
	process += "+"
	t.Cleanup(func() { process = old })
}
