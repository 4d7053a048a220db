package snapshot

import "testing"

var ReadStep, WriteStep = readStep, writeStep

// SetFree replaces the function that returns the free bytes on the disk.
func (s *Store) SetFree(free func() int64) { s.freeBytes = free }

// Crash closes all files and leaves the disk as it is, as a killed process does.
func (s *Store) Crash() error {
	_ = s.closeDelta()
	return s.Close()
}

// NewProcess has the rest of a test run as if the agent had restarted. The test must not be parallel.
func NewProcess(t *testing.T) {
	old := processToken
	processToken += "+"
	t.Cleanup(func() { processToken = old })
}
