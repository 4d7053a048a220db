package state

import "time"

const (
	pausePerStart = 4 * time.Millisecond   // for each task that waits to start
	crowdPauseMax = 400 * time.Millisecond // for all of them together
)

// CrowdPause returns how much longer the node pauses between two ticks, and between two lists of containers or services. It grows
// with the tasks that wait to start. Each start causes a tick and both lists, which would take processor time from the next starts.
func (s *State) CrowdPause() time.Duration {
	return min(time.Duration(s.WaitingStarts.Load())*pausePerStart, crowdPauseMax)
}
