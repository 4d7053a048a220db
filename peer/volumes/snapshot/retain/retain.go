// Package retain is the retention policy for the snapshots of a copy. It touches no disk and reads no clock.
//
// It keeps recent, hourly and daily snapshots, and those just before a large loss of data, such as a mass deletion. All ages are measured
// on [Ledger.Clock], which runs only while an agent does. Snapshot times come from another machine, and serve only as names.
package retain

import (
	"cmp"
	"slices"
	"time"
)

// How long snapshots are kept, counted from when the next snapshot replaced them.
const (
	hourly = 25 * time.Hour     // one snapshot per hour is kept for this long
	daily  = 8 * 24 * time.Hour // one snapshot per day is kept for this long
)

const (
	minBudget        = 1 << 30          // the bytes that the history may take even if the volume is smaller
	fewSnapshots     = 8                // of at most so many, the oldest is dropped for room; of more, every second one
	maxLossGap       = 10 * time.Minute // a loss may pause for this long and still count as the same one
	largeLossDivisor = 10               // a loss is large if it takes at least 1/10 of the volume
	shrinkDivisor    = 1000             // a loss may begin when the volume shrinks by 1/1000, however much is overwritten
	spikeFactor      = 4                // transitions whose lost bytes differ by more than this factor have different causes
	maxLosses        = 16               // the most losses that a ledger keeps, of the ended and of the ongoing ones each
)

// Transition describes the change of a copy from one snapshot to the next. It is stored as JSON, so its fields must keep their names.
type Transition struct {
	At     int64         // the time of the earlier snapshot, in ns since 1970
	Clock  time.Duration // the Ledger.Clock at which the later snapshot replaced it
	Before int64         // the bytes of data in the earlier snapshot
	After  int64         // the bytes of data in the later snapshot
	Lost   int64         // the bytes that were deleted, truncated or overwritten
}

// shrinkage returns by how many bytes the volume shrank, or 0 if it did not.
func (t Transition) shrinkage() int64 { return max(0, t.Before-t.After) }

// Ledger is the state that the retention policy keeps for one copy. The zero Ledger is that of a new copy. It is stored as JSON, as
// are Peak and Loss, so their fields must keep their names.
type Ledger struct {
	Clock  time.Duration // how long agents have run with this copy, in total
	Last   *Transition   `json:",omitempty"`
	Peaks  []Peak        `json:",omitempty"` // the volume's largest size on each recent day, the oldest first
	Losses []Loss        `json:",omitempty"` // recent losses of data, the oldest first
}

// Peak is the largest size that a volume had on one day of the ledger's clock.
type Peak struct {
	Clock time.Duration // the Ledger.Clock of the last transition on that day
	Bytes int64
}

// Loss is an episode of data loss: a transition that destroyed markedly more data than those before it, and the following ones that went
// on at a similar rate.
type Loss struct {
	First Transition
	Last  int64         // the Transition.At of its last transition
	Clock time.Duration // the Transition.Clock of its last transition
	Most  int64         // the most bytes that one of its transitions lost
	Bytes int64         // the bytes that all its transitions lost
	Early int64         // the bytes that it lost in its first hour
	Least int64         // the smallest size that the volume had during the loss
	Ended bool
}

// severity says how valuable the snapshot before the loss is. It is 0 unless the loss is large. Deleted data count more than overwritten
// ones, and of those only the first hour counts, since a database overwrites all day.
func (l Loss) severity() int64 {
	sizeBefore := l.First.Before
	if l.Bytes < sizeBefore/largeLossDivisor {
		return 0
	}
	lostInFirstHour := min(l.Early, sizeBefore)
	deleted := sizeBefore - l.Least
	return lostInFirstHour + 2*deleted
}

// Observe records one update of the volume, in order to track the volume's peak size and to detect losses of data, such as
// mass deletions. It ignores an update that is not newer than the last one.
func (l *Ledger) Observe(t Transition) {
	var previous Transition // zero before the first transition
	if l.Last != nil {
		previous = *l.Last
		if t.At <= previous.At {
			return
		}
	}
	l.Last = &t
	l.Clock = max(l.Clock, t.Clock)
	l.observePeak(t.Clock, max(t.Before, t.After))

	spike := l.isSpike(previous, t)
	for i := range l.Losses {
		l.Losses[i].follow(previous, t, spike)
	}
	if startsLoss(previous, t, spike) {
		l.Losses = append(l.Losses, newLoss(t))
	}
	l.prune()
}

// isSpike reports whether the update t deleted or overwrote far more data than usual. previous is the update before it.
func (l *Ledger) isSpike(previous, t Transition) bool {
	var usualLost int64 // the most bytes that one transition of an ongoing loss has lost
	for _, loss := range l.Losses {
		if !loss.Ended {
			usualLost = max(usualLost, loss.Most)
		}
	}
	if t.Lost > spikeFactor*usualLost {
		return true
	}

	largeShareOfVolume := t.Lost >= t.Before/largeLossDivisor
	moreThanDoubled := t.Lost > 2*previous.Lost
	return largeShareOfVolume && moreThanDoubled
}

// startsLoss reports whether the update t begins a new episode of data loss, such as a mass deletion. previous is the
// update before it. spike says that t destroyed far more data than usual.
func startsLoss(previous, t Transition, spike bool) bool {
	if t.Lost <= 0 {
		return false
	}
	if spike {
		return true
	}
	if pause := t.Clock - previous.Clock; pause > maxLossGap {
		return true
	}

	shrinksNoticeably := t.shrinkage() > t.Before/shrinkDivisor
	shrinksMuchFaster := t.shrinkage() > spikeFactor*previous.shrinkage()
	return shrinksNoticeably && shrinksMuchFaster
}

// newLoss returns a loss that consists of one transition.
func newLoss(t Transition) Loss {
	return Loss{
		First: t,
		Last:  t.At,
		Clock: t.Clock,
		Most:  t.Lost,
		Bytes: t.Lost,
		Early: t.Lost,
		Least: min(t.Before, t.After),
	}
}

// follow extends or ends this episode of data loss, depending on the next update t. spike says that t destroyed far more
// data than usual.
func (l *Loss) follow(previous, t Transition, spike bool) {
	if l.Ended {
		return
	}
	if spike && !l.isSameEvent(previous, t) {
		l.Ended = true
		return
	}

	keepsLosing := t.Lost >= l.First.Lost/spikeFactor
	if keepsLosing {
		l.extend(t)
		return
	}
	if l.pausedTooLong(t.Clock) {
		l.Ended = true
	}
}

// isSameEvent reports whether the update t, which destroyed far more data than usual, is still part of this episode of
// data loss. previous is the update before t.
func (l *Loss) isSameEvent(previous, t Transition) bool {
	// The loss so far may be just the start of the event.
	startedRecently := t.Clock-l.First.Clock <= maxLossGap
	uninterrupted := l.Last == previous.At
	if startedRecently && uninterrupted {
		return true
	}

	// Otherwise it must be a deletion that continues.
	if l.pausedTooLong(t.Clock) {
		return false
	}
	mostlyDeleted := 2*l.First.shrinkage() > l.First.Lost
	stillShrinking := t.shrinkage() >= l.First.shrinkage()/spikeFactor
	return mostlyDeleted && stillShrinking
}

// pausedTooLong reports whether the last transition of the loss was more than maxLossGap before clock.
func (l *Loss) pausedTooLong(clock time.Duration) bool { return clock-l.Clock > maxLossGap }

// extend adds a transition to the loss.
func (l *Loss) extend(t Transition) {
	l.Last = t.At
	l.Clock = t.Clock
	l.Most = max(l.Most, t.Lost)
	l.Bytes += t.Lost
	l.Least = min(l.Least, t.After)
	if t.Clock-l.First.Clock <= time.Hour {
		l.Early = l.Bytes
	}
}

// observePeak updates the peak of the current day with a size of the volume, or starts the peak of a new day.
func (l *Ledger) observePeak(clock time.Duration, size int64) {
	if len(l.Peaks) > 0 {
		last := &l.Peaks[len(l.Peaks)-1]
		if sameDay(last.Clock, clock) {
			last.Clock = clock
			last.Bytes = max(last.Bytes, size)
			return
		}
	}
	l.Peaks = append(l.Peaks, Peak{Clock: clock, Bytes: size})
}

func sameHour(a, b time.Duration) bool { return a/time.Hour == b/time.Hour }

func sameDay(a, b time.Duration) bool { return a/(24*time.Hour) == b/(24*time.Hour) }

// ObserveIdle is called when the volume has not changed since the last transition. It ends the losses that have paused for too long.
func (l *Ledger) ObserveIdle() {
	for i := range l.Losses {
		if l.Losses[i].pausedTooLong(l.Clock) {
			l.Losses[i].Ended = true
		}
	}
	l.prune()
}

// prune forgets the peak sizes and the episodes of data loss that are too old or too small to affect which snapshots are
// kept.
func (l *Ledger) prune() {
	l.Peaks = slices.DeleteFunc(l.Peaks, func(peak Peak) bool { return l.Expired(peak.Clock) })
	l.Losses = slices.DeleteFunc(l.Losses, l.isObsolete)

	var ongoing, ended []Loss
	for _, loss := range l.Losses {
		if loss.Ended {
			ended = append(ended, loss)
			continue
		}
		// Ongoing losses of the last hour are exempt from the limit: they have had no time to grow.
		if age := l.Clock - loss.First.Clock; age >= time.Hour {
			ongoing = append(ongoing, loss)
		}
	}
	l.limitLosses(ongoing)
	l.limitLosses(ended)
}

// isObsolete reports whether a loss has expired, or has ended without becoming large.
func (l *Ledger) isObsolete(loss Loss) bool {
	if l.Expired(loss.First.Clock) {
		return true
	}
	return loss.Ended && loss.severity() == 0
}

// limitLosses removes the candidates with the least severity from the ledger, so that at most maxLosses of them remain.
func (l *Ledger) limitLosses(candidates []Loss) {
	excess := len(candidates) - maxLosses
	if excess <= 0 {
		return
	}

	slices.SortStableFunc(candidates, func(a, b Loss) int { return cmp.Compare(a.severity(), b.severity()) })
	mildest := candidates[:excess]
	l.Losses = slices.DeleteFunc(l.Losses, func(loss Loss) bool { return slices.Contains(mildest, loss) })
}

// Expired reports whether a snapshot that was replaced at that value of Clock is too old to be kept.
func (l *Ledger) Expired(replaced time.Duration) bool { return l.Clock-replaced >= daily }

// Snapshot is an earlier snapshot of a copy, as the retention policy sees it.
type Snapshot struct {
	At     int64         // the snapshot time, in ns since 1970
	Clock  time.Duration // the Ledger.Clock at which the next snapshot replaced it
	Pinned bool          // it is kept until it expires or disk space is short
}

// lossAfter returns the loss that began right after a snapshot, if there is one that is large or may still become so.
func (l *Ledger) lossAfter(m Snapshot) (Loss, bool) {
	i := slices.IndexFunc(l.Losses, func(loss Loss) bool { return loss.First.At == m.At })
	if i < 0 {
		return Loss{}, false
	}
	return l.Losses[i], true
}

// Keep reports for each snapshot in all, which has the oldest first, whether to keep it. It keeps all of this hour and the previous one,
// one per hour for a day, one per day for a week, and those before large losses.
func (l *Ledger) Keep(all []Snapshot) []bool {
	keep := make([]bool, len(all))
	for i, snapshot := range all {
		if l.Expired(snapshot.Clock) {
			continue
		}
		firstOfPeriod := i == 0 || l.startsPeriod(all[i-1], snapshot)
		keep[i] = firstOfPeriod || l.isProtected(snapshot)
	}
	return keep
}

// startsPeriod reports whether a snapshot was the current one when an hour began or, for older snapshots, a day.
func (l *Ledger) startsPeriod(previous, snapshot Snapshot) bool {
	if age := l.Clock - snapshot.Clock; age < hourly {
		return !sameHour(previous.Clock, snapshot.Clock)
	}
	return !sameDay(previous.Clock, snapshot.Clock)
}

// isProtected reports whether a snapshot is pinned, is from this hour or the previous one, or comes right before a loss.
func (l *Ledger) isProtected(snapshot Snapshot) bool {
	if snapshot.Pinned {
		return true
	}
	startOfPreviousHour := l.Clock.Truncate(time.Hour) - time.Hour
	if snapshot.Clock >= startOfPreviousHour {
		return true
	}
	_, beforeLoss := l.lossAfter(snapshot)
	return beforeLoss
}

// KeepUnderPressure reports for each snapshot whether to keep it when disk space is short. It drops at least one.
// Snapshots taken just before a large loss of data are dropped last, in order of severity.
func (l *Ledger) KeepUnderPressure(all []Snapshot) []bool {
	var ordinary []int // the indexes of the snapshots that no loss follows
	for i, snapshot := range all {
		if _, beforeLoss := l.lossAfter(snapshot); !beforeLoss {
			ordinary = append(ordinary, i)
		}
	}

	keep := slices.Repeat([]bool{true}, len(all))
	switch {
	case len(ordinary) > fewSnapshots: // drop every second one
		for i := 1; i < len(ordinary); i += 2 {
			keep[ordinary[i]] = false
		}
	case len(ordinary) > 0: // drop the oldest
		keep[ordinary[0]] = false
	case len(all) > 0:
		keep[l.indexBeforeMildestLoss(all)] = false
	}
	return keep
}

// indexBeforeMildestLoss picks the least valuable of snapshots that were each taken just before a loss of data. It returns
// the index of the one whose loss was the least severe.
func (l *Ledger) indexBeforeMildestLoss(snapshots []Snapshot) int {
	mildest := 0
	leastSeverity := int64(-1) // none yet
	for i, snapshot := range snapshots {
		loss, _ := l.lossAfter(snapshot)
		if leastSeverity < 0 || loss.severity() < leastSeverity {
			mildest = i
			leastSeverity = loss.severity()
		}
	}
	return mildest
}

// Fits reports whether a history may stay as large as it is. The arguments are the bytes in its undo records, the bytes in
// files that were moved into it, and the free bytes on the disk.
func (l *Ledger) Fits(copied, renamed, free int64) bool {
	// Undo records may take half of the space that would be free without them.
	if copied > free {
		return false
	}
	return copied+renamed <= l.budget()
}

// budget returns the most bytes that old snapshots may take. That is the volume's peak size in the last week (at least
// minBudget), plus enough to undo the largest recent loss of data.
func (l *Ledger) budget() int64 {
	largestSize := int64(minBudget)
	for _, peak := range l.Peaks {
		largestSize = max(largestSize, peak.Bytes)
	}

	var largestLoss int64
	for _, loss := range l.Losses {
		if loss.severity() > 0 {
			lost := min(loss.Bytes, loss.First.Before) // at most the whole volume
			largestLoss = max(largestLoss, lost)
		}
	}
	return largestSize + largestLoss
}
