package activity

// This file tells autoscaling whether a container has clients.

import (
	"maps"
	"slices"
	"time"
)

const (
	// demandLasts is how long a closed connection or an unanswered request shows demand.
	demandLasts = 10 * time.Second
	// maxSampled limits how many sockets one query reads, because new connections wait for it.
	maxSampled = 64
)

func (t *Tracker) noteDial(container string) {
	t.mu.Lock()
	defer t.mu.Unlock()

	if t.dialedAt == nil {
		t.dialedAt = map[string]time.Time{}
	}
	if _, known := t.dialedAt[container]; !known {
		maps.DeleteFunc(t.dialedAt, func(_ string, at time.Time) bool { return time.Since(at) >= demandLasts })
	}
	t.dialedAt[container] = time.Now()
}

// Demand reports whether a container has open connections, or has recently got one since it started. It also reports
// whether several clients are waiting for a response.
func (t *Tracker) Demand(container string, startedAt time.Time) (hasClients, hasBacklog bool) {
	t.mu.Lock()
	defer t.mu.Unlock()

	open, waiting := 0, 0
	for _, s := range slices.Backward(t.sockets) {
		if open == maxSampled {
			break
		}
		if s.container != container || s.isClosed() {
			continue
		}

		open++
		if current, err := readCounters(s.conn); err == nil && current.unanswered && current.silence < demandLasts {
			waiting++
		}
	}

	dialedAt := t.dialedAt[container]
	wasDialed := dialedAt.After(startedAt) && time.Since(dialedAt) < demandLasts
	return open > 0 || wasDialed, waiting > 1
}
