// Package rescan tells a driver which containers a listing has to read again.
//
// A driver hears of nearly all changes to its containers, so it keeps their list in memory and reads
// only the changed ones. A periodic full scan finds the rest, such as files that a user has deleted.
package rescan

import (
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	// PerSecond is how many containers the full scans read per second on average. A driver with fewer
	// containers scans them all for each listing.
	PerSecond = 20
	// longestPause limits how long a missed change stays unnoticed.
	longestPause = time.Minute
	// mostChanged limits the IDs in one request to an engine.
	mostChanged = 50
)

// Set collects the IDs of changed containers. It is safe for concurrent use, and its zero value
// asks for a full scan.
type Set struct {
	// TrustsSilence limits full scans to one a minute while nothing changes. It is for a driver whose
	// engine reports every change. Set it before use.
	TrustsSilence bool

	mu        sync.Mutex
	changed   map[string]bool // nil if a full scan is needed
	scannedAt time.Time       // when the last full scan began
}

// Add records that a container has appeared, changed or disappeared. Call it after the change.
func (s *Set) Add(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.changed != nil {
		s.changed[id] = true
	}
}

// AddAll makes the next listing a full scan.
func (s *Set) AddAll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.changed = nil
}

// Take empties the set, and returns what to read, given the number of containers in the last
// listing. If reading fails, the caller must add the containers again.
func (s *Set) Take(listed int) (ids []string, all bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	changed := s.changed
	s.changed = map[string]bool{}

	pause := min(time.Duration(listed/PerSecond)*time.Second, longestPause)
	if s.TrustsSilence && len(changed) == 0 {
		pause = longestPause
	}
	if changed == nil || len(changed) > mostChanged || time.Since(s.scannedAt) >= pause {
		s.scannedAt = time.Now()
		return nil, true
	}
	return slices.Sorted(maps.Keys(changed)), false
}
