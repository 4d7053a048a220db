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

	// A task is overdue if another task has answered a client that asked this much later than the one that it owes an answer.
	overdueAfter = 250 * time.Millisecond

	// For a use that may stay open, backlogs count in steps of this size. The connections of a pool then spread evenly,
	// but idle ones cannot drive all clients to one task.
	backlogStep = 4
	// localLead is how many open uses a preferred local task may have more than another task, and still come first.
	localLead = 1
	// slowLink is the round-trip time from which a node is taken to be outside this data center.
	slowLink = 10 * time.Millisecond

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
	// FewestOpen takes the task with the fewest open uses, unless its backlog is much longer. It is for uses that may stay open.
	FewestOpen Policy = iota
	// FewestWaiting takes the task with the shortest backlog, and ignores streams. It is for ordinary requests.
	FewestWaiting
	// LocalFirst is FewestOpen, but tasks of this node come first while they keep up.
	LocalFirst
	// NearFirst is LocalFirst only against tasks behind a slow or unmeasured link. Otherwise locality decides between nearly equal tasks.
	NearFirst
	// EqualShares leaves it to chance, so that a task's share does not depend on its speed or its open uses.
	// A task also keeps its share if it answers with errors, so that a bad version shows.
	EqualShares
)

// A rank says how well a task works. The lowest is chosen.
type rank int

const (
	preferred rank = iota // it is local and keeps up, or is near such a task
	working
	quiet   // its last clients have no answer yet
	failed  // within shunFor; to try it costs a client only time
	outlier // it answers with far more errors than another task
	hung    // it is quiet, and another task has answered a later client
)

// A Choice has the tasks for one client, the best first.
type Choice[T Candidate] struct {
	options      []option[T]
	answeredUpTo time.Time // as in its baseline
}

type option[T Candidate] struct {
	task T
	rank rank
	load
}

// A load orders the tasks of one rank, by each field in turn. The lowest is chosen.
type load struct {
	backlog int
	open    int
	hops    int // 0 for a preferred local task, and otherwise 1
}

// A baseline has the best values among the tasks of a choice, with which each is compared.
type baseline struct {
	answeredUpTo time.Time
	leastErrors  float64
	hasLocal     bool // a local task keeps up
}

// Choose puts tasks in order for one client. Chance decides among equals.
func Choose[T Candidate](tasks []T, policy Policy) Choice[T] {
	// A new task begins level with the others. Their long polls would otherwise send it all clients.
	hasNew := false
	for _, t := range tasks {
		hasNew = t.backend().introduce() || hasNew
	}
	if hasNew {
		for _, t := range tasks {
			t.backend().beginGeneration()
		}
	}

	now := time.Now()
	best := baselineOf(tasks, now)
	options := make([]option[T], len(tasks))
	for i, t := range tasks {
		b := t.backend()
		h := b.snapshot()
		o := option[T]{t, h.rank(best.answeredUpTo, now), h.load(policy)}
		keepsUp := o.rank <= quiet && h.keepsUp(now)
		switch {
		case policy != EqualShares && o.rank < outlier && h.isOutlier(best.leastErrors, now):
			o.rank = outlier
			b.passOver()
		case (policy == LocalFirst || policy == NearFirst) && b.Local && keepsUp:
			o.rank = preferred
			o.open -= localLead
			o.hops = 0
		case policy == NearFirst && best.hasLocal && (keepsUp || o.rank == working) && (b.Local || h.isNear()):
			o.rank = preferred
		}
		options[i] = o
	}

	rand.Shuffle(len(options), func(i, j int) { options[i], options[j] = options[j], options[i] })
	slices.SortFunc(options, func(a, b option[T]) int {
		return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.backlog, b.backlog),
			cmp.Compare(a.open, b.open), cmp.Compare(a.hops, b.hops))
	})
	return Choice[T]{options, best.answeredUpTo}
}

func baselineOf[T Candidate](tasks []T, now time.Time) baseline {
	best := baseline{leastErrors: 1}
	for _, t := range tasks {
		h := t.backend().snapshot()
		if h.quietFor(minPause, now) {
			continue
		}

		if h.answeredUpTo.After(best.answeredUpTo) {
			best.answeredUpTo = h.answeredUpTo
		}
		best.leastErrors = min(best.leastErrors, h.errorRate)
		if t.backend().Local && h.keepsUp(now) {
			best.hasLocal = true
		}
	}
	return best
}

func (h *history) load(policy Policy) load {
	switch {
	case policy == FewestWaiting:
		return load{backlog: h.backlog(), open: h.open - h.streams, hops: 1}
	case policy == EqualShares && h.quietSince.IsZero():
		return load{hops: 1}
	}
	return load{backlog: h.backlog() / backlogStep, open: h.open, hops: 1}
}

// isNear reports whether the link to the task's node is known to be fast. A wrong guess would slow down a connection for as long as it
// stays open, so an unknown link counts as slow.
func (h *history) isNear() bool { return h.roundTrip > 0 && h.roundTrip < slowLink }

// First returns the best task. There has to be one.
func (c Choice[T]) First() T { return c.options[0].task }

// hangs reports whether the task of an option hangs, or has begun to since the choice was made.
func (c Choice[T]) hangs(o option[T]) bool {
	h := o.task.backend().snapshot()
	return o.rank == hung || h.rank(c.answeredUpTo, time.Now()) == hung
}

// rank returns the rank of a task, if some task of its service has answered a client that asked at answeredUpTo.
func (h *history) rank(answeredUpTo, now time.Time) rank {
	paused := h.isPaused(now)

	// An overdue task hangs as soon as it is about to be quiet. To wait for more proof would give it half of a burst,
	// or half of the clients while the other task stalls.
	isOverdue := h.unanswered > 0 && answeredUpTo.Sub(h.owedSince) >= overdueAfter
	isAlmostQuiet := h.dialing > 0 && h.unanswered+h.dialing >= quietAfter
	switch {
	case paused && answeredUpTo.After(h.quietSince), isOverdue && (paused || isAlmostQuiet):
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
