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

// A Report is the wire format of all conditions of one node.
type Report struct {
	Boot       string `json:"boot,omitempty"`
	Seq        uint64 `json:"seq,omitempty"` // increases with each change within a boot; 0 before the first check
	Conditions []Aged `json:"conditions,omitempty"`
}

// Aged is an encoded Condition. It carries an age instead of a start time, because the sender's clock may be wrong.
type Aged struct {
	Encoded
	Age int64 `json:"age,omitempty"` // in seconds
}

// NewReport encodes the conditions for sending, converting their start times to ages.
func NewReport(boot string, seq uint64, conditions []Condition, now time.Time) Report {
	r := Report{Boot: boot, Seq: seq}
	for _, c := range conditions {
		r.Conditions = append(r.Conditions, Aged{c.Fact.encode(), int64(now.Sub(c.Since) / time.Second)})
	}
	return r
}

// CarryOver returns the newly found conditions, sorted and truncated to the limits of a report. A condition that is also in the previous
// list, which must be sorted, keeps its start time. A new condition without a start time starts now.
func CarryOver(previous, found []Condition, now time.Time) []Condition {
	// Pass each fact through its wire encoding, so that the reporting node builds the same alert as the other nodes.
	out := slices.Clone(found)
	for i := range out {
		e := out[i].Fact.encode()
		e.Subject = reason.Shorten(e.Subject, maxText)
		e.Detail = reason.Shorten(e.Detail, maxText)
		out[i].Fact = e.decode()
	}

	out = capConditions(sorted(out))
	for i := range out {
		if at, ok := slices.BinarySearchFunc(previous, out[i], compareConditions); ok {
			out[i].Since = previous[at].Since
		} else if out[i].Since.IsZero() {
			out[i].Since = now
		}
	}
	return out
}

// sorted sorts the conditions in place and removes duplicates, keeping the first of each.
func sorted(all []Condition) []Condition {
	slices.SortStableFunc(all, compareConditions)
	return slices.CompactFunc(all, Same)
}

// capConditions limits a sorted list to MaxConditions. If the list is too long, every kind of condition gets the same quota, so that no
// kind is crowded out.
func capConditions(all []Condition) []Condition {
	if len(all) <= MaxConditions {
		return all
	}

	taken := map[api.AlertKind]int{}
	for _, c := range all {
		taken[c.kind()] = 0
	}

	quota := MaxConditions / len(taken)
	return slices.DeleteFunc(all, func(c Condition) bool {
		taken[c.kind()]++
		return taken[c.kind()] > quota
	})
}

func (c Condition) kind() api.AlertKind { return c.Fact.encode().Kind }

func compareConditions(a, b Condition) int {
	x, y := a.Fact.encode(), b.Fact.encode()
	return cmp.Or(cmp.Compare(x.Kind, y.Kind), cmp.Compare(x.Subject, y.Subject))
}

// Same reports whether two conditions have the same kind and subject. Their details may differ.
func Same(a, b Condition) bool { return compareConditions(a, b) == 0 }

// Equal reports whether two conditions are identical, including their details and start times.
func Equal(a, b Condition) bool { return a.Fact.encode() == b.Fact.encode() && a.Since.Equal(b.Since) }

// redetectTime is how long a restarted agent may take to detect the conditions of its host again.
const redetectTime = 20 * time.Second

// ReceivedConditions holds the conditions received from one other node. The zero value means that no report has arrived.
type ReceivedConditions struct {
	Boot string // of the latest report

	seq       uint64
	latest    []Condition
	earlier   []Condition // the previous boot's conditions, which still apply until restarted + redetectTime
	restarted time.Time   // when the first report of Boot came
}

// With returns the state updated with a newly received report. It ignores a report that is out of date or was sent before the node's first
// check.
func (h ReceivedConditions) With(r Report, now time.Time) ReceivedConditions {
	if r.Seq == 0 || r.Boot == h.Boot && r.Seq <= h.seq {
		return h
	}

	// If the agent has restarted, keep its old conditions until it has had time to detect them again.
	before := h.Conditions(now)
	if r.Boot != h.Boot {
		h.earlier, h.restarted = before[:min(len(before), MaxConditions)], now
	}

	// Convert the ages to start times on the local clock.
	var found []Condition
	for _, c := range r.Conditions {
		age := time.Duration(min(max(c.Age, 0), int64(maxAge/time.Second))) * time.Second
		found = append(found, Condition{c.Encoded, now.Add(-age)})
	}

	h.Boot, h.seq = r.Boot, r.Seq
	h.latest = CarryOver(before, found, now)
	return h
}

// Conditions returns the node's current conditions, sorted. For redetectTime after its agent restarts, the result includes the conditions
// of the previous boot. The caller must not modify the result.
func (h ReceivedConditions) Conditions(now time.Time) []Condition {
	if len(h.earlier) == 0 || now.Sub(h.restarted) >= redetectTime {
		return h.latest
	}
	return sorted(slices.Concat(h.latest, h.earlier))
}
