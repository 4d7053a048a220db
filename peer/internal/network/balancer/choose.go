package balancer

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"
)

const (
	shunFor    = 2 * time.Second // for which other tasks come first after one has failed
	quietAfter = 3               // clients in a row without an answer

	// A quiet task may get one client after a pause, since it may have recovered after all its clients gave up. That client may be lost,
	// so the pause is as long as the task had been quiet before, within these bounds.
	minPause, maxPause = 10 * time.Second, 2 * time.Minute

	// A task keeps up while fewer than maxWaiting clients wait for it, and it has not been quiet for burstTime. Both leave room for the six
	// connections that a browser opens at once.
	maxWaiting = 8
	burstTime  = 50 * time.Millisecond

	// A task is an outlier if its error rate exceeds that of another by errorMargin, which takes three
	// errors in a row. Its next trial is due after both trialEvery clients and trialPause.
	answerWeight = 0.2
	errorMargin  = 0.4
	trialEvery   = 30
	trialPause   = 2 * time.Second
)

// A Policy says how to choose among tasks that work equally well.
type Policy int

const (
	// FewestOpen takes the task with the fewest open uses.
	FewestOpen Policy = iota
	// LocalFirst is FewestOpen, but tasks of this node come first while they keep up.
	LocalFirst
	// EqualShares leaves it to chance. With FewestOpen, a new task gets all clients while the others hold idle connections.
	// A task also keeps its share if it answers with errors, so that a bad version shows.
	EqualShares
)

// A rank says how well a task works. The lowest is chosen.
type rank int

const (
	preferred rank = iota // it is local, and keeps up
	working
	quiet   // its last clients have no answer yet
	failed  // within shunFor; to try it costs a client only time
	outlier // it answers with far more errors than another task
	hung    // it is quiet, and another task has answered a later client
)

// A Choice has the tasks for one client, the best first.
type Choice[T Candidate] struct{ options []option[T] }

type option[T Candidate] struct {
	task T
	rank rank
	load int
}

// Choose puts tasks in order for one client. Chance decides among equals.
func Choose[T Candidate](tasks []T, policy Policy) Choice[T] {
	now := time.Now()
	var answeredUpTo time.Time
	leastErrors := 1.0
	for _, t := range tasks {
		h := t.backend().snapshot()
		if h.quietFor(minPause, now) {
			continue
		}
		if h.answeredUpTo.After(answeredUpTo) {
			answeredUpTo = h.answeredUpTo
		}
		leastErrors = min(leastErrors, h.errorRate)
	}

	options := make([]option[T], len(tasks))
	for i, t := range tasks {
		h := t.backend().snapshot()
		o := option[T]{t, h.rank(answeredUpTo, now), h.open}
		switch {
		case policy != EqualShares && o.rank < outlier && h.isOutlier(leastErrors, now):
			o.rank = outlier
			t.backend().passOver()
		case policy == LocalFirst && t.backend().Local && o.rank <= quiet && h.keepsUp(now):
			o.rank = preferred
		case policy == EqualShares && h.quietSince.IsZero():
			o.load = 0
		}
		options[i] = o
	}
	rand.Shuffle(len(options), func(i, j int) { options[i], options[j] = options[j], options[i] })
	slices.SortFunc(options, func(a, b option[T]) int { return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.load, b.load)) })
	return Choice[T]{options}
}

// First returns the best task. There has to be one.
func (c Choice[T]) First() T { return c.options[0].task }

// rank returns the rank of a task, if some task of its service has answered a client that asked at answeredUpTo.
func (h *history) rank(answeredUpTo, now time.Time) rank {
	paused := h.isPaused(now)
	switch {
	case paused && answeredUpTo.After(h.quietSince):
		return hung
	case now.Before(h.failedAt.Add(shunFor)):
		return failed
	case paused:
		return quiet
	}
	return working
}

// isOutlier reports whether the task has far more errors than the best one, and no trial is due.
func (h *history) isOutlier(leastErrors float64, now time.Time) bool {
	isTrialDue := h.passedOver >= trialEvery && now.Sub(h.usedAt) >= trialPause
	return h.erredLast && h.errorRate >= leastErrors+errorMargin && !isTrialDue
}

// isPaused reports whether the task is quiet, and its next client is not due yet.
func (h *history) isPaused(now time.Time) bool {
	if h.quietSince.IsZero() {
		return false
	}
	pause := min(max(h.usedAt.Sub(h.quietSince), minPause), maxPause)
	return now.Sub(h.usedAt) < pause
}

func (h *history) quietFor(d time.Duration, now time.Time) bool {
	return !h.quietSince.IsZero() && now.Sub(h.quietSince) >= d
}

func (h *history) keepsUp(now time.Time) bool {
	return h.waiting < maxWaiting && !h.quietFor(burstTime, now)
}
