package retain_test

import (
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/peer/volumes/snapshot/retain"
)

const (
	mb  = 1 << 20
	gb  = 1 << 30
	day = 24 * time.Hour
)

// history is the snapshots of a copy that is pruned by age after each transition.
type history struct {
	retain.Ledger
	size, at int64
	all      []retain.Snapshot
}

// advance lets time pass and then loses data, of which some are deleted and the rest overwritten. It returns the snapshot before that.
func (h *history) advance(after time.Duration, lost, gone int64) int64 {
	h.Clock += after
	h.at++
	h.Observe(retain.Transition{At: h.at, Clock: h.Clock, Before: h.size, After: h.size - gone, Lost: lost})
	h.size -= gone
	h.all = append(h.all, retain.Snapshot{At: h.at, Clock: h.Clock})
	h.keep(h.Keep(h.all))
	return h.at
}

func (h *history) keep(keep []bool) {
	var all []retain.Snapshot
	for i, m := range h.all {
		if keep[i] {
			all = append(all, m)
		}
	}
	h.all = all
}

func (h *history) has(at int64) bool {
	return slices.ContainsFunc(h.all, func(m retain.Snapshot) bool { return m.At == at })
}

func TestByTime(t *testing.T) {
	h := &history{size: 100 * gb}
	for range 10*24*60 + 30 {
		h.advance(time.Minute, 0, 0)
	}
	if got, want := len(h.all), 91+23+7; got < want-1 || got > want+1 {
		t.Errorf("after ten days there are %d moments, want about %d", got, want)
	}
	for i := 1; i < len(h.all); i++ {
		gap, age := h.all[i].Clock-h.all[i-1].Clock, h.Clock-h.all[i-1].Clock
		if gap > day || age < day && gap > time.Hour || age < time.Hour && gap > time.Minute {
			t.Errorf("%v ago there is a gap of %v", age, gap)
		}
	}
}

// TestLossGoesLast loses 1.2 GB in several ways, in volumes that are busy in several ways.
func TestLossGoesLast(t *testing.T) {
	for busy, usual := range map[string]func(transition int) int64{
		"idle":        func(int) int64 { return 0 },
		"log":         func(int) int64 { return 8 << 10 },
		"database":    func(int) int64 { return 2 * mb },
		"checkpoints": func(transition int) int64 { return mb + int64(1-min(1, transition%5))*150*mb },
	} {
		for how, lose := range map[string]func(*history) int64{
			"deleted":     func(h *history) int64 { return h.advance(time.Minute, 1200*mb, 1200*mb) },
			"overwritten": func(h *history) int64 { return h.advance(time.Minute, 1200*mb, 0) },
			"slowly": func(h *history) int64 {
				before := h.advance(time.Minute, 20*mb, 20*mb)
				for range 59 {
					h.advance(time.Minute, 20*mb, 20*mb)
				}
				return before
			},
			"with a pause": func(h *history) int64 {
				before := h.advance(time.Minute, 300*mb, 300*mb)
				h.advance(time.Minute, mb, 0)
				h.advance(time.Minute, 900*mb, 900*mb)
				return before
			},
			"with a small beginning": func(h *history) int64 {
				before := h.advance(time.Minute, 10*mb, 10*mb)
				h.advance(time.Minute, 600*mb, 600*mb)
				h.advance(time.Minute, 590*mb, 590*mb)
				return before
			},
		} {
			t.Run(busy+", "+how, func(t *testing.T) {
				h := &history{size: 1400 * mb}
				for i := range 1003 {
					h.advance(time.Minute, usual(i), 0)
				}
				before := lose(h)
				for i := range 7 * 24 * 30 {
					h.advance(2*time.Minute, min(h.size, usual(i)), 0)
				}
				for h.has(before) && len(h.all) > 1 {
					h.keep(h.KeepUnderPressure(h.all))
				}
				if !h.has(before) {
					t.Errorf("the moment before the loss has gone, and %d others are left", len(h.all))
				}
			})
		}
	}
}

func TestRoom(t *testing.T) {
	h := &history{size: 5 * gb}
	h.advance(time.Minute, 5*gb, 5*gb)
	for _, c := range []struct {
		after                 time.Duration
		copied, renamed, free int64
		want                  bool
	}{
		{0, mb, 5 * gb, 2 * mb, true},
		{0, 3 * mb, 5 * gb, 2 * mb, false},
		{7 * day, 4 * gb, 5 * gb, 100 * gb, true},
		{0, 6 * gb, 5 * gb, 100 * gb, false},
		{2 * day, 2 * gb, 0, 100 * gb, false},
		{0, gb, 0, 100 * gb, true},
	} {
		h.Clock += c.after
		h.ObserveIdle()
		if got := h.Fits(c.copied, c.renamed, c.free); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
