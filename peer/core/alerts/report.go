package alerts

import (
	"cmp"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
)

// Limits of a report, which keep it in one frame.
const (
	MaxConditions = 256
	maxText       = 512 // bytes of a subject or a detail
	maxAge        = 100 * 365 * 24 * time.Hour
)

// A Report is all conditions of one node, as they are sent to another.
type Report struct {
	Boot       string `json:"boot,omitempty"`
	Seq        uint64 `json:"seq,omitempty"` // rises with each change during the boot; 0 if the node has not looked yet
	Conditions []Aged `json:"conditions,omitempty"`
}

// Aged is an encoded Condition with its age in place of its beginning, since the clock of its node may be wrong.
type Aged struct {
	Encoded
	Age int64 `json:"age,omitempty"` // in seconds
}

// NewReport returns the report of the conditions as it is sent at the time now.
func NewReport(boot string, seq uint64, conditions []Condition, now time.Time) Report {
	r := Report{Boot: boot, Seq: seq}
	for _, c := range conditions {
		r.Conditions = append(r.Conditions, Aged{c.Fact.encode(), int64(now.Sub(c.Since) / time.Second)})
	}
	return r
}

// Continue returns the found conditions, sorted and cut to the limits of a report. A condition that is also in before keeps its start
// time. A new condition without a start time starts now.
func Continue(before, found []Condition, now time.Time) []Condition {
	out := slices.Clone(found)
	for i := range out {
		e := out[i].Fact.encode()
		e.Subject = reason.Shorten(e.Subject, maxText)
		e.Detail = reason.Shorten(e.Detail, maxText)
		out[i].Fact = e.decode() // so the finder makes the same alert of it as the others
	}

	out = share(sorted(out))
	for i := range out {
		if at, ok := slices.BinarySearchFunc(before, out[i], compareConditions); ok {
			out[i].Since = before[at].Since
		} else if out[i].Since.IsZero() {
			out[i].Since = now
		}
	}
	return out
}

// sorted sorts all, and keeps the first of conditions that are the same.
func sorted(all []Condition) []Condition {
	slices.SortStableFunc(all, compareConditions)
	return slices.CompactFunc(all, Same)
}

// share cuts sorted conditions down to MaxConditions. Each kind gets as many places as the others, so that none is crowded out.
func share(all []Condition) []Condition {
	if len(all) <= MaxConditions {
		return all
	}

	taken := map[api.AlertKind]int{}
	for _, c := range all {
		taken[c.kind()] = 0
	}
	places := MaxConditions / len(taken)
	return slices.DeleteFunc(all, func(c Condition) bool {
		taken[c.kind()]++
		return taken[c.kind()] > places
	})
}

func (c Condition) kind() api.AlertKind { return c.Fact.encode().Kind }

func compareConditions(a, b Condition) int {
	x, y := a.Fact.encode(), b.Fact.encode()
	return cmp.Or(cmp.Compare(x.Kind, y.Kind), cmp.Compare(x.Subject, y.Subject))
}

// Same reports whether a and b are the same condition, whatever their details.
func Same(a, b Condition) bool { return compareConditions(a, b) == 0 }

// Equal reports whether a and b also have the same details and beginning.
func Equal(a, b Condition) bool { return a.Fact.encode() == b.Fact.encode() && a.Since.Equal(b.Since) }

// lookTime is how long an agent that has started may take to find the conditions of its machine again.
const lookTime = 20 * time.Second

// Heard is what a node has heard of the conditions of another one. The zero value has heard nothing.
type Heard struct {
	Boot string // of the latest report

	seq       uint64
	latest    []Condition
	earlier   []Condition // those of the boot before, which count until restarted + lookTime
	restarted time.Time   // when the first report of Boot came
}

// With returns h after the report r has come at the time now. A report that was overtaken changes nothing.
func (h Heard) With(r Report, now time.Time) Heard {
	if r.Seq == 0 || r.Boot == h.Boot && r.Seq <= h.seq {
		return h
	}

	before := h.Conditions(now)
	if r.Boot != h.Boot {
		h.earlier, h.restarted = before[:min(len(before), MaxConditions)], now
	}

	var found []Condition
	for _, c := range r.Conditions {
		age := time.Duration(min(max(c.Age, 0), int64(maxAge/time.Second))) * time.Second
		found = append(found, Condition{c.Encoded, now.Add(-age)})
	}

	h.Boot, h.seq = r.Boot, r.Seq
	h.latest = Continue(before, found, now)
	return h
}

// Conditions returns the conditions that the node has at the time now, sorted. A restart of its agent ends none at once. The caller must
// not change the result.
func (h Heard) Conditions(now time.Time) []Condition {
	if len(h.earlier) == 0 || now.Sub(h.restarted) >= lookTime {
		return h.latest
	}
	return sorted(slices.Concat(h.latest, h.earlier))
}
