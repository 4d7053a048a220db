// Package retain is the retention policy for the snapshots of a replica. It touches no disk and reads no clock.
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
	minBudget    = 1 << 30          // the bytes that the history may take even if the volume is smaller
	fewSnapshots = 8                // of at most so many, the oldest is dropped for room; of more, every second one
	maxLossGap   = 10 * time.Minute // a loss may pause for this long and still count as the same one
	largeShare   = 10               // a loss is large if it takes at least 1/10 of the volume
	shrinkShare  = 1000             // a loss may begin when the volume shrinks by 1/1000, however much is overwritten
	jumpFactor   = 4                // transitions whose lost bytes differ by more than this factor have different causes
	maxLosses    = 16               // the most losses that a ledger keeps, of the ended and of the ongoing ones each
)

// Transition describes the change of a replica from one snapshot to the next. It is stored as JSON, so its fields must keep their names.
type Transition struct {
	At     int64         // the time of the earlier snapshot, in ns since 1970
	Clock  time.Duration // the Ledger.Clock at which the later snapshot replaced it
	Before int64         // the bytes of data in the earlier snapshot
	After  int64         // the bytes of data in the later snapshot
	Lost   int64         // the bytes that were deleted, truncated or overwritten
}

// shrinkage returns by how many bytes the volume shrank, or 0 if it did not.
func (t Transition) shrinkage() int64 { return max(0, t.Before-t.After) }

// Ledger is the state that the retention policy keeps for one replica. The zero Ledger is that of a new replica. It is stored as JSON, as
// are Peak and Loss, so their fields must keep their names.
type Ledger struct {
	Clock  time.Duration // how long agents have run with this replica, in total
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

// weight says how valuable the snapshot before the loss is. It is 0 unless the loss is large. Deleted data count more than overwritten
// ones, and of those only the first hour counts, since a database overwrites all day.
func (l Loss) weight() int64 {
	if l.Bytes < l.First.Before/largeShare {
		return 0
	}
	return min(l.Early, l.First.Before) + 2*(l.First.Before-l.Least)
}

// Observe updates the peaks and losses with a transition. It ignores one that is not later than the last that it has seen.
func (l *Ledger) Observe(t Transition) {
	var before Transition
	if l.Last != nil {
		before = *l.Last
		if t.At <= before.At {
			return
		}
	}
	l.Last, l.Clock = &t, max(l.Clock, t.Clock)
	l.observePeak(t.Clock, max(t.Before, t.After))
	usual := int64(0)
	for _, loss := range l.Losses {
		if !loss.Ended {
			usual = max(usual, loss.Most)
		}
	}
	jump := t.Lost > jumpFactor*usual || t.Lost >= t.Before/largeShare && t.Lost > 2*before.Lost
	for i := range l.Losses {
		l.Losses[i].follow(before, t, jump)
	}
	shrinks := t.shrinkage() > t.Before/shrinkShare && t.shrinkage() > jumpFactor*before.shrinkage()
	if t.Lost > 0 && (jump || shrinks || t.Clock-before.Clock > maxLossGap) {
		l.Losses = append(l.Losses, Loss{
			First: t, Last: t.At, Clock: t.Clock, Most: t.Lost, Bytes: t.Lost, Early: t.Lost, Least: min(t.Before, t.After),
		})
	}
	l.prune()
}

// follow adds the transition t, which came after before, to the loss, or ends the loss. jump says that t lost far more than usual. That
// ends the loss, unless the loss may be the start of the same event, or is a deletion that goes on.
func (l *Loss) follow(before, t Transition, jump bool) {
	deletion := 2*l.First.shrinkage() > l.First.Lost && t.shrinkage() >= l.First.shrinkage()/jumpFactor && t.Clock-l.Clock <= maxLossGap
	beginning := t.Clock-l.First.Clock <= maxLossGap && l.Last == before.At
	switch {
	case l.Ended:
	case jump && !deletion && !beginning:
		l.Ended = true
	case t.Lost >= l.First.Lost/jumpFactor:
		l.Last = t.At
		l.Clock = t.Clock
		l.Most = max(l.Most, t.Lost)
		l.Bytes = l.Bytes + t.Lost
		l.Least = min(l.Least, t.After)
		if t.Clock-l.First.Clock <= time.Hour {
			l.Early = l.Bytes
		}
	case t.Clock-l.Clock > maxLossGap:
		l.Ended = true
	}
}

func (l *Ledger) observePeak(clock time.Duration, size int64) {
	if n := len(l.Peaks); n > 0 && l.Peaks[n-1].Clock/(24*time.Hour) == clock/(24*time.Hour) {
		l.Peaks[n-1] = Peak{clock, max(size, l.Peaks[n-1].Bytes)}
	} else {
		l.Peaks = append(l.Peaks, Peak{clock, size})
	}
}

// ObserveIdle is called when the volume has not changed since the last transition. It ends the losses that have paused for too long.
func (l *Ledger) ObserveIdle() {
	for i, loss := range l.Losses {
		l.Losses[i].Ended = loss.Ended || l.Clock-loss.Clock > maxLossGap
	}
	l.prune()
}

// prune forgets the peaks and losses that are too old or too small to matter.
func (l *Ledger) prune() {
	l.Peaks = slices.DeleteFunc(l.Peaks, func(p Peak) bool { return l.Expired(p.Clock) })
	l.Losses = slices.DeleteFunc(l.Losses, func(loss Loss) bool { return l.Expired(loss.First.Clock) || loss.Ended && loss.weight() == 0 })
	for _, ended := range []bool{false, true} {
		alike := slices.DeleteFunc(slices.Clone(l.Losses), func(loss Loss) bool { return loss.Ended != ended })
		if !ended { // ongoing losses of the last hour are exempt: they have had no time to grow
			alike = slices.DeleteFunc(alike, func(loss Loss) bool { return l.Clock-loss.First.Clock < time.Hour })
		}
		slices.SortStableFunc(alike, func(a, b Loss) int { return cmp.Compare(a.weight(), b.weight()) })
		light := alike[:max(0, len(alike)-maxLosses)]
		l.Losses = slices.DeleteFunc(l.Losses, func(loss Loss) bool { return slices.Contains(light, loss) })
	}
}

// Expired reports whether a snapshot that was replaced at that value of Clock is too old to be kept.
func (l *Ledger) Expired(replaced time.Duration) bool { return l.Clock-replaced >= daily }

// Snapshot is an earlier snapshot of a replica, as the retention policy sees it.
type Snapshot struct {
	At     int64         // the snapshot time, in ns since 1970
	Clock  time.Duration // the Ledger.Clock at which the next snapshot replaced it
	Pinned bool          // it is kept until it expires or disk space is short
}

// loss returns the loss that began right after a snapshot, if there is one that is large or may still become so.
func (l *Ledger) loss(m Snapshot) (Loss, bool) {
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
	for i, m := range all {
		span := 24 * time.Hour
		if l.Clock-m.Clock < hourly {
			span = time.Hour
		}
		recent := l.Clock.Truncate(time.Hour)-m.Clock <= time.Hour
		first := i == 0 || all[i-1].Clock/span != m.Clock/span // it was the current snapshot when the hour or day began
		_, beforeLoss := l.loss(m)
		wanted := recent || first || beforeLoss || m.Pinned
		keep[i] = wanted && !l.Expired(m.Clock)
	}
	return keep
}

// KeepUnderPressure is like Keep for when disk space is short: it drops at least one snapshot. Those before large losses are dropped
// last, and the one before the largest loss is the very last.
func (l *Ledger) KeepUnderPressure(all []Snapshot) []bool {
	keep := slices.Repeat([]bool{true}, len(all))
	var plain []int
	lightest, least := 0, int64(-1)
	for i, m := range all {
		loss, ok := l.loss(m)
		if !ok {
			plain = append(plain, i)
		} else if least < 0 || loss.weight() < least {
			lightest, least = i, loss.weight()
		}
	}
	switch {
	case len(plain) > fewSnapshots:
		for i := 1; i < len(plain); i += 2 {
			keep[plain[i]] = false
		}
	case len(plain) > 0:
		keep[plain[0]] = false
	case len(all) > 0:
		keep[lightest] = false
	}
	return keep
}

// Fits reports whether a history may stay as large as it is. copied is the bytes in its undo records, renamed those in files that were
// moved into it, and free those that are free on the disk. Together, copied and renamed are bounded by the volume's largest size in the
// last week, at least 1 GiB, plus its largest loss. copied alone may take half of the space that would be free without it.
func (l *Ledger) Fits(copied, renamed, free int64) bool {
	room, lost := int64(minBudget), int64(0)
	for _, p := range l.Peaks {
		room = max(room, p.Bytes)
	}
	for _, loss := range l.Losses {
		if loss.weight() > 0 {
			lost = max(lost, min(loss.Bytes, loss.First.Before))
		}
	}
	return copied+renamed <= room+lost && copied <= free
}
