package members

import (
	"sync"
	"time"
)

const (
	// SilenceKnocks is how many connection attempts in a row a machine has to leave unanswered to be silent.
	SilenceKnocks = 20
	// MaxSilenceKnocks limits the damping. So many knocks take longer than Serf's verdict in a small cluster.
	MaxSilenceKnocks = SilenceKnocks << maxDoublings

	maxDoublings = 3
	dampFor      = time.Hour
)

// Silences has the members that are silent: their kernels have not answered two nodes for a second. That is no death, since a virtual
// machine may only be stalled. Silence may therefore only cause what is cheap to undo.
//
// Silences does no I/O. The zero value is ready to use. It is safe for concurrent use.
type Silences struct {
	mu        sync.Mutex
	since     map[string]time.Time   // by ID
	witnesses map[string]int         // by ID; see [Route.Witnesses]
	stalls    map[string][]time.Time // by ID: the last times at which a silent member has answered again
}

// Since returns when a member fell silent, or the zero time.
func (s *Silences) Since(id string) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.since[id]
}

// Begin notes that a member is silent, and reports whether that is news. It refuses if more than limit members would have fallen
// silent together. Silences that began before the member was last heard have another cause. heardAt is zero if that time is unknown.
func (s *Silences) Begin(id string, limit int, heardAt, now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	var together int
	for _, since := range s.since {
		if !since.Before(heardAt) {
			together++
		}
	}
	if _, known := s.since[id]; known || together >= limit {
		return false
	}

	if s.since == nil {
		s.since = map[string]time.Time{}
		s.witnesses = map[string]int{}
		s.stalls = map[string][]time.Time{}
	}
	s.since[id] = now
	return true
}

// SetWitnesses records how many members have confirmed the silence that began at the given time, unless that silence has ended.
func (s *Silences) SetWitnesses(id string, since time.Time, count int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if current, isSilent := s.since[id]; isSilent && current.Equal(since) {
		s.witnesses[id] = count
	}
}

// Witnesses returns the value of [Route.Witnesses].
func (s *Silences) Witnesses(id string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.witnesses[id]
}

// Len returns how many members are silent.
func (s *Silences) Len() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.since)
}

// PromptSilences returns how many of the live members may be silent after only a second. If more
// stop answering, a brief fault of the network is the likelier cause.
func PromptSilences(alive int) int { return max(1, alive/3) }

// End ends a silence that has begun, because the member has answered, or else because it has failed.
func (s *Silences) End(id string, answered bool, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.since, id)
	delete(s.witnesses, id)
	if answered {
		earlier := s.stalls[id]
		s.stalls[id] = append(earlier[max(0, len(earlier)+1-maxDoublings):], now)
	}
}

// Knocks returns how many knocks a member has to leave unanswered. Each of its stalls doubles that for an hour, so that a machine which
// often stalls stops causing spares.
func (s *Silences) Knocks(id string, now time.Time) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	knocks := SilenceKnocks
	for _, at := range s.stalls[id] {
		if now.Sub(at) < dampFor {
			knocks *= 2
		}
	}
	return knocks
}
