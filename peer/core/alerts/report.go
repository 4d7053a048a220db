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
	Boot       string          `json:"boot,omitempty"`
	Seq        uint64          `json:"seq,omitempty"` // increases with each change within a boot; 0 before the first check
	Conditions []AgedCondition `json:"conditions,omitempty"`
}

// AgedCondition is an encoded Condition. It carries an age instead of a start time, because the sender's clock may be wrong.
type AgedCondition struct {
	Encoded
	Age int64 `json:"age,omitempty"` // in seconds
}

// NewReport encodes the conditions for sending, converting their start times to ages.
func NewReport(boot string, seq uint64, conditions []Condition, now time.Time) Report {
	r := Report{Boot: boot, Seq: seq}
	for _, c := range conditions {
		r.Conditions = append(r.Conditions, AgedCondition{c.Fact.encode(), int64(now.Sub(c.Since) / time.Second)})
	}
	return r
}

// PrepareConditions prepares the faults found by the latest check for reporting: it sorts them, limits their number, and sets
// their start times. A fault that is also in previous keeps its start time. The previous list must be sorted.
func PrepareConditions(previous, found []Condition, now time.Time) []Condition {
	out := slices.Clone(found)
	for i := range out {
		out[i].Fact = normalizeFact(out[i].Fact)
	}
	out = capConditions(sorted(out))

	for i, condition := range out {
		index, existed := slices.BinarySearchFunc(previous, condition, compareConditions)
		if existed {
			out[i].Since = previous[index].Since
		} else if condition.Since.IsZero() {
			out[i].Since = now
		}
	}
	return out
}

// normalizeFact passes a fact through its wire encoding, so that the reporting node builds the same alert as the other nodes.
func normalizeFact(fact Fact) Fact {
	encoded := fact.encode()
	encoded.Subject = reason.Shorten(encoded.Subject, maxText)
	encoded.Detail = reason.Shorten(encoded.Detail, maxText)
	return encoded.decode()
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

	kinds := map[api.AlertKind]bool{}
	for _, condition := range all {
		kinds[condition.kind()] = true
	}
	quota := MaxConditions / len(kinds)

	kept := all[:0]
	counts := map[api.AlertKind]int{}
	for _, condition := range all {
		kind := condition.kind()
		if counts[kind] < quota {
			counts[kind]++
			kept = append(kept, condition)
		}
	}
	return kept
}

func (c Condition) kind() api.AlertKind { return c.Fact.encode().Kind }

func compareConditions(a, b Condition) int {
	x := a.Fact.encode()
	y := b.Fact.encode()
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

	seq           uint64
	latest        []Condition
	beforeRestart []Condition // the previous boot's conditions, which still apply until restartedAt + redetectTime
	restartedAt   time.Time   // when the first report of Boot came
}

// With returns a copy of h that includes a new fault report from the node. It ignores outdated reports.
func (h ReceivedConditions) With(report Report, now time.Time) ReceivedConditions {
	if report.Seq == 0 {
		return h // the report was sent before the node's first check
	}
	if report.Boot == h.Boot && report.Seq <= h.seq {
		return h // the report is out of date
	}

	// If the agent has restarted, keep its old conditions until it has had time to detect them again.
	previous := h.Conditions(now)
	if report.Boot != h.Boot {
		h.beforeRestart = previous[:min(len(previous), MaxConditions)]
		h.restartedAt = now
	}

	h.Boot = report.Boot
	h.seq = report.Seq
	h.latest = PrepareConditions(previous, report.localConditions(now), now)
	return h
}

// localConditions returns the report's conditions, with their ages converted to start times on the local clock.
func (r Report) localConditions(now time.Time) (out []Condition) {
	const maxSeconds = int64(maxAge / time.Second)
	for _, aged := range r.Conditions {
		seconds := min(max(aged.Age, 0), maxSeconds)
		age := time.Duration(seconds) * time.Second
		out = append(out, Condition{Fact: aged.Encoded, Since: now.Add(-age)})
	}
	return out
}

// Conditions returns the node's current conditions, sorted. For redetectTime after its agent restarts, the result includes the conditions
// of the previous boot. The caller must not modify the result.
func (h ReceivedConditions) Conditions(now time.Time) []Condition {
	if len(h.beforeRestart) == 0 || now.Sub(h.restartedAt) >= redetectTime {
		return h.latest
	}
	return sorted(slices.Concat(h.latest, h.beforeRestart))
}
