// Package balancer chooses the task for a connection or a request: at domains, names of services and ingress ports alike.
//
//	choice := balancer.Choose(backends, policy)
//	link, errs := balancer.Dial(ctx, choice, dial) // or choice.First().Begin(), if a connection is at hand
//	link.Use.Ask()                                 // the client waits for the task
//	link.Use.Answer()                              // or AnswerWithError, or Fail
//	link.Use.End()
//
// It sends no probes, and learns from the traffic of this node alone. It only orders the tasks and never excludes one, so a single
// replica gets all clients, whatever it does.
//
// No timeout says that a task hangs, since a long poll and a log sink look the same. A task hangs if it leaves several clients in a row
// without an answer, while another task answers a later one.
//
// A task that answers with errors is idle most of the time, and would attract clients. It comes last
// while its error rate is far above that of another task, except for an occasional trial.
//
// # Terms
//
// A backend is one port of a task, and a use is one connection or request to it. A backend is quiet if its last three uses got no
// response. Its backlog is the number of clients that wait for it. Open uses say less about its load, because they may be idle.
package balancer

import (
	"sync"
	"time"
)

// A Backend is what this node has seen of one port of a task. Callers embed it in their type for that. The zero value is ready to use,
// and is safe for concurrent use.
type Backend struct {
	Local bool // the task runs on this node; it must not change

	mu sync.Mutex
	history
}

// A Candidate is a pointer to a type that embeds a [Backend].
type Candidate interface{ backend() *Backend }

func (b *Backend) backend() *Backend { return b }

type history struct {
	open       int // uses that have not ended
	streams    int // those of them that are known to be streams
	dialing    int // those that wait for their connection
	waiting    int // those that wait for their first answer
	unanswered int // uses that have asked since the last answer, ended or not

	// A generation ends when the service gains a task.
	generation     int
	earlierWaiting int  // the waiting uses of earlier generations
	isKnown        bool // the task has been in a choice

	usedAt       time.Time // when the last use began
	failedAt     time.Time
	owedSince    time.Time     // when the first of the unanswered uses asked
	quietSince   time.Time     // when unanswered reached quietAfter; zero while it is less
	answeredUpTo time.Time     // when the latest use that has an answer asked for it
	dialTime     time.Duration // of the last dial that succeeded
	roundTrip    time.Duration // to the task's node; 0 if unknown
	speaksFirst  bool          // the last answer came unasked, as the greeting of MySQL or SMTP does

	errorRate  float64 // a moving average of the answers, from 0 to 1
	erredLast  bool    // the last answer was an error
	passedOver int     // choices that have ranked the task as an outlier since its last use
}

func (b *Backend) snapshot() history {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.history
}

func (b *Backend) passOver() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.passedOver++
}

// introduce reports whether b is in a choice for the first time.
func (b *Backend) introduce() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	isNew := !b.isKnown
	b.isKnown = true
	return isNew
}

// beginGeneration takes the clients that are waiting now out of the backlog.
func (b *Backend) beginGeneration() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.generation++
	b.earlierWaiting = b.waiting
}

func (h *history) backlog() int { return h.dialing + h.waiting - h.earlierWaiting }

// SetRoundTrip sets the round-trip time to the task's node, for [NearFirst]. 0 means unknown.
func (b *Backend) SetRoundTrip(d time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.roundTrip = d
}

// Open returns how many uses of b have not ended.
func (b *Backend) Open() int { return b.snapshot().open }

// A Use is one connection to a task, or one request. Its methods may be called repeatedly, and from any goroutine.
type Use struct {
	of         *Backend // whose lock guards the other fields
	phase      phase
	askedAt    time.Time
	generation int // of the backend at askedAt
	isStream   bool
}

type phase int

const (
	idle phase = iota // the task owes no answer yet
	asked
	answered
	ended
)

// Begin counts a use of b as open, until its End.
func (b *Backend) Begin() *Use {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.open++
	b.passedOver = 0
	b.usedAt = time.Now()
	return &Use{of: b}
}

// Ask notes that the client has sent something, and may wait for an answer.
func (u *Use) Ask() {
	b := u.of
	b.mu.Lock()
	defer b.mu.Unlock()
	if u.phase != idle {
		return
	}
	u.phase = asked
	u.askedAt = time.Now()
	u.generation = b.generation

	b.waiting++
	b.unanswered++
	if b.unanswered == 1 {
		b.owedSince = u.askedAt
	}
	if b.unanswered == quietAfter {
		b.quietSince = u.askedAt
	}
}

// Answer notes that the task has begun to answer.
func (u *Use) Answer() { u.answer(false) }

// AnswerWithError notes that the task has answered, and reports a failure of its own.
func (u *Use) AnswerWithError() { u.answer(true) }

func (u *Use) answer(isError bool) {
	b := u.of
	b.mu.Lock()
	defer b.mu.Unlock()
	switch u.phase {
	case idle:
		u.askedAt = time.Now()
	case asked:
		u.stopWaiting()
	case answered, ended:
		return
	}
	u.phase = answered
	b.unanswered = 0
	b.quietSince = time.Time{}

	b.erredLast = isError
	b.errorRate *= 1 - answerWeight
	if isError {
		b.errorRate += answerWeight
		return // errors are quick, so they do not show that a slower task hangs
	}
	if u.askedAt.After(b.answeredUpTo) {
		b.answeredUpTo = u.askedAt
	}
}

// stopWaiting takes u out of the waiting uses. The caller holds the backend's lock.
func (u *Use) stopWaiting() {
	u.of.waiting--
	if u.generation != u.of.generation {
		u.of.earlierWaiting--
	}
}

// MarkStream notes that u stays open without keeping its task busy, as a WebSocket does.
func (u *Use) MarkStream() {
	u.of.mu.Lock()
	defer u.of.mu.Unlock()
	if u.phase != ended && !u.isStream {
		u.isStream = true
		u.of.streams++
	}
}

// Fail notes that the task could not be reached, or has dropped the connection without an answer. It does not end u.
func (u *Use) Fail() {
	u.of.mu.Lock()
	defer u.of.mu.Unlock()
	u.of.failedAt = time.Now()
}

// End ends the part of u in the load of its task.
func (u *Use) End() {
	b := u.of
	b.mu.Lock()
	defer b.mu.Unlock()
	if u.phase == asked {
		u.stopWaiting()
	}
	if u.phase != ended {
		b.open--
	}
	if u.phase != ended && u.isStream {
		b.streams--
	}
	u.phase = ended
}
