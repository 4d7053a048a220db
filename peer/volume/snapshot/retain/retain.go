// Package retain decides which earlier moments a copy keeps. It touches no disk and reads no clock.
//
// All its times are those of [Ledger.Clock], which runs only while an agent does. The timestamps of moments come from another
// machine, and serve as names only.
package retain

import (
	"cmp"
	"slices"
	"time"
)

// How long a copy keeps how many moments, from when each was replaced.
const (
	hourly = 25 * time.Hour     // one of each hour
	daily  = 8 * 24 * time.Hour // one of each day
)

const (
	minBudget    = 1 << 30          // bytes that the history may take, also if the volume is smaller
	fewSnapshots = 8                // of so few moments the oldest goes to save room, and not every other one
	maxLossGap   = 10 * time.Minute // so long a loss may pause, and still be the same one
	largeShare   = 10               // a loss is large from one such part of the volume on
	shrinkShare  = 1000             // a loss may begin when the volume shrinks by one such part, however much is overwritten all the time
	jumpFactor   = 4                // turns whose losses differ by more than this factor have different causes
	maxLosses    = 16               // that have ended, and that go on, each
)

// Transition is the step of a copy from one moment to the next.
type Transition struct {
	At     int64         // the earlier moment, in ns since 1970
	Clock  time.Duration // when that was replaced
	Before int64         // bytes of data that the volume had then
	After  int64         // and at the next moment
	Lost   int64         // bytes that were deleted, cut off or overwritten
}

// shrinkage returns by how many bytes the volume shrank.
func (t Transition) shrinkage() int64 { return max(0, t.Before-t.After) }

// Ledger is what a copy has to remember for its decisions. The zero Ledger is that of a new copy.
type Ledger struct {
	Clock  time.Duration // how long agents have run with this copy
	Last   *Transition   `json:",omitempty"`
	Peaks  []Peak        `json:",omitempty"` // the oldest first
	Losses []Loss        `json:",omitempty"` // the oldest first
}

// Peak is the largest size that a volume had on a day.
type Peak struct {
	Clock time.Duration // when it was last seen on that day
	Bytes int64
}

// Loss is a turn that lost more data than those before it, and the turns that went on like that.
type Loss struct {
	First Transition
	Last  int64         // the moment before its last turn
	Clock time.Duration // of that turn
	Most  int64         // bytes that one turn lost
	Bytes int64         // that all its turns lost
	Early int64         // that those of its first hour lost
	Least int64         // the smallest size that the volume had meanwhile
	Ended bool
}

// weight says how much the moment before a loss is worth, and is 0 unless the loss is large. What has gone counts more than what
// was overwritten, and of that only the first hour, since a database overwrites all day.
func (l Loss) weight() int64 {
	if l.Bytes < l.First.Before/largeShare {
		return 0
	}
	return min(l.Early, l.First.Before) + 2*(l.First.Before-l.Least)
}

// Observe takes note of a turn, unless it has done so before.
func (l *Ledger) Observe(t Transition) {
	var before Transition
	if l.Last != nil {
		if before = *l.Last; t.At <= before.At {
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
		l.Losses = append(l.Losses, Loss{First: t, Last: t.At, Clock: t.Clock, Most: t.Lost, Bytes: t.Lost, Early: t.Lost, Least: min(t.Before, t.After)})
	}
	l.prune()
}

// follow adds a turn to a loss, or ends the loss. A jump ends it, unless the loss may be the beginning of that, or is a deletion
// that goes on.
func (l *Loss) follow(before, t Transition, jump bool) {
	deletion := 2*l.First.shrinkage() > l.First.Lost && t.shrinkage() >= l.First.shrinkage()/jumpFactor && t.Clock-l.Clock <= maxLossGap
	beginning := t.Clock-l.First.Clock <= maxLossGap && l.Last == before.At
	switch {
	case l.Ended:
	case jump && !deletion && !beginning:
		l.Ended = true
	case t.Lost >= l.First.Lost/jumpFactor:
		l.Last, l.Clock, l.Most, l.Bytes, l.Least = t.At, t.Clock, max(l.Most, t.Lost), l.Bytes+t.Lost, min(l.Least, t.After)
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

// ObserveIdle takes note that the volume has not changed since the last turn.
func (l *Ledger) ObserveIdle() {
	for i, loss := range l.Losses {
		l.Losses[i].Ended = loss.Ended || l.Clock-loss.Clock > maxLossGap
	}
	l.prune()
}

// prune forgets what is too old or too small to matter.
func (l *Ledger) prune() {
	l.Peaks = slices.DeleteFunc(l.Peaks, func(p Peak) bool { return l.Expired(p.Clock) })
	l.Losses = slices.DeleteFunc(l.Losses, func(loss Loss) bool { return l.Expired(loss.First.Clock) || loss.Ended && loss.weight() == 0 })
	for _, ended := range []bool{false, true} {
		alike := slices.DeleteFunc(slices.Clone(l.Losses), func(loss Loss) bool { return loss.Ended != ended })
		if !ended { // the newest have had no time to grow
			alike = slices.DeleteFunc(alike, func(loss Loss) bool { return l.Clock-loss.First.Clock < time.Hour })
		}
		slices.SortStableFunc(alike, func(a, b Loss) int { return cmp.Compare(a.weight(), b.weight()) })
		light := alike[:max(0, len(alike)-maxLosses)]
		l.Losses = slices.DeleteFunc(l.Losses, func(loss Loss) bool { return slices.Contains(light, loss) })
	}
}

// Expired reports whether a moment that was replaced at that time is too old to be kept.
func (l *Ledger) Expired(replaced time.Duration) bool { return l.Clock-replaced >= daily }

// Snapshot is an earlier moment that a copy has.
type Snapshot struct {
	At     int64         // in ns since 1970
	Clock  time.Duration // when it was replaced
	Pinned bool          // it is kept until it expires or room is short
}

// loss returns the loss that began after a moment, if there is one that is large or may become so.
func (l *Ledger) loss(m Snapshot) (Loss, bool) {
	i := slices.IndexFunc(l.Losses, func(loss Loss) bool { return loss.First.At == m.At })
	if i < 0 {
		return Loss{}, false
	}
	return l.Losses[i], true
}

// Keep says for each moment, the oldest first, whether its time has not come yet. These stay: all of this hour and the one
// before, one of each hour for a day, one of each day for a week, and those before large losses.
func (l *Ledger) Keep(all []Snapshot) []bool {
	keep := make([]bool, len(all))
	for i, m := range all {
		span := 24 * time.Hour
		if l.Clock-m.Clock < hourly {
			span = time.Hour
		}
		recent := l.Clock.Truncate(time.Hour)-m.Clock <= time.Hour
		first := i == 0 || all[i-1].Clock/span != m.Clock/span // so the copy showed it when the hour or day began
		_, beforeLoss := l.loss(m)
		keep[i] = !l.Expired(m.Clock) && (recent || first || beforeLoss || m.Pinned)
	}
	return keep
}

// KeepUnderPressure is like Keep when room is short: at least one moment goes. Those before large losses go last, and of them that before
// the largest.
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

// Fits reports whether a history may stay as large as it is. All its bytes are bounded by the largest size that the volume had in
// the week, besides what the largest loss took. Those that were copied, and not renamed, may take half of the room that the disk
// would have free without them.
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
