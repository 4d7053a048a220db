package activity

import "time"

const (
	// readEvery limits how often the counters of one socket are read.
	readEvery = 500 * time.Millisecond
	// idleAfter is how long a connection stays busy after its last data, since a response can pause.
	idleAfter = 30 * time.Second

	// A heartbeat, such as a WebSocket's ping and pong, is a small and brief exchange after a pause.
	heartbeatPause = 4 * time.Second
	heartbeatTime  = 2 * time.Second
	heartbeatBytes = 64
)

// counters are what the kernel knows about a socket that is connected to a task.
type counters struct {
	sent, received uint64        // bytes, to and from the task
	silence        time.Duration // since the last data in either direction
	unanswered     bool          // the last data went to the task
	unread         bool          // data from the task is waiting for a slow client
}

// A history is what successive counters have shown of one connection.
type history struct {
	latest counters
	readAt time.Time

	// A burst is data without a heartbeatPause in between.
	beforeBurst counters
	burstBegan  time.Time // zero for the burst that was under way at the first reading
	dataAt      time.Time // when the latest data passed
	earlierUse  time.Time // when the last burst before this one ended that was no heartbeat
}

// add records a reading of the counters.
func (h *history) add(current counters, now time.Time) {
	if current.sent != h.latest.sent || current.received != h.latest.received {
		dataAt := now.Add(-current.silence)
		if !h.readAt.IsZero() && dataAt.Sub(h.dataAt) >= heartbeatPause {
			h.earlierUse = h.lastUse()
			h.beforeBurst = h.latest
			h.burstBegan = dataAt
		}
		h.dataAt = dataAt
	}

	h.latest = current
	h.readAt = now
}

// isHeartbeat reports whether the latest burst is a heartbeat. A small request counts as one only once it is answered.
func (h *history) isHeartbeat() bool {
	sent := h.latest.sent - h.beforeBurst.sent
	received := h.latest.received - h.beforeBurst.received
	return received > 0 && max(sent, received) <= heartbeatBytes && h.dataAt.Sub(h.burstBegan) <= heartbeatTime
}

// lastUse returns when the connection last carried more than a heartbeat, or the zero time.
func (h *history) lastUse() time.Time {
	if h.isHeartbeat() {
		return h.earlierUse
	}
	return h.dataAt
}

// isBusy reports whether the connection awaits a response, or has been used lately.
func (h *history) isBusy(now time.Time) bool {
	awaitsResponse := h.latest.unanswered && !h.isHeartbeat()
	return awaitsResponse || h.latest.unread || now.Sub(h.lastUse()) < idleAfter
}
