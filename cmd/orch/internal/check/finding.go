// Package check finds what is wrong in a cluster. It compares what the nodes have
// reported, and decides which of the differences count. Everything here is pure:
// reports go in, findings come out.
package check

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// The kinds of findings.
const (
	Violation = "violation"  // must not be so
	Unsettled = "unsettled"  // should not stay so, and may be about to change
	Silent    = "silent"     // a node does not report, so what it runs is unknown
	NotServed = "not_served" // a wanted task does not run, or a node cannot open an ingress port, and the cluster knows why
	Unhealthy = "unhealthy"  // a task runs, and its health checks fail or cannot be made
	Uncopied  = "uncopied"   // the data of a task have fewer copies than its job wants, or older ones
	Bound     = "bound"      // a task cannot move when its node fails, since its data is there
)

// Kinds lists all kinds, the worst first.
var Kinds = []string{Violation, Unsettled, Silent, NotServed, Unhealthy, Uncopied, Bound}

// A Finding is one thing that is not as it should be.
type Finding struct {
	Kind     string     `json:"kind"`
	Rule     string     `json:"rule"` // what was compared, in a word
	Job      string     `json:"job"`
	Task     string     `json:"task"` // a task, "web.3", or one attempt at it, "web.3@2"
	Node     api.NodeID `json:"node"`
	NodeName string     `json:"node_name"`
	Found    string     `json:"found"`
	Expected string     `json:"expected"`

	Subject string        `json:"-"` // tells apart findings with the same rule, task and node
	MayLast time.Duration `json:"-"` // how long this may be so before it is a violation
}

// Key identifies a finding: the same one has the same key in every look.
func (f Finding) Key() string {
	return strings.Join([]string{f.Rule, f.Job, f.Task, string(f.Node), f.Subject}, " ")
}

func sortFindings(list []Finding) {
	slices.SortFunc(list, func(a, b Finding) int {
		return cmp.Or(cmp.Compare(slices.Index(Kinds, a.Kind), slices.Index(Kinds, b.Kind)),
			cmp.Compare(a.Rule, b.Rule), cmp.Compare(a.Job, b.Job), cmp.Compare(a.Task, b.Task), cmp.Compare(a.NodeName, b.NodeName), cmp.Compare(a.Key(), b.Key()))
	})
}

// A Trial collects the findings of several looks at a cluster. A single look can
// mislead, since the nodes do not report at the same moment.
type Trial struct {
	Began time.Time
	Looks int
	Found []Finding // in the last look

	first time.Time            // when the first look ended
	since map[string]time.Time // since when each of Found has been found in every look
	same  bool                 // the last two looks found the same
}

// Add adds the findings of a look that ended at now.
func (t *Trial) Add(now time.Time, found []Finding) {
	if t.Looks++; t.Looks == 1 {
		t.first = now
	}
	since := make(map[string]time.Time, len(found))
	for _, f := range found {
		since[f.Key()] = now
		if before, known := t.since[f.Key()]; known {
			since[f.Key()] = before
		}
	}
	t.same = t.Looks > 1 && maps.EqualFunc(since, t.since, func(_, _ time.Time) bool { return true })
	t.since, t.Found = since, found
}

// Over reports whether another look would be of no use: nothing is found, or only
// things that do not pass by themselves, or wait has passed.
func (t *Trial) Over(now time.Time, wait time.Duration) bool {
	mayPass := Has(t.Found, Violation, Unsettled)
	return len(t.Found) == 0 || t.same && !mayPass || now.Sub(t.Began) >= wait
}

// Verdict returns the findings of the last look, sorted. A violation that was not
// there in every look, or for no longer than it may last, becomes unsettled.
func (t *Trial) Verdict(now time.Time) []Finding {
	out := slices.Clone(t.Found)
	for i, f := range out {
		since := t.since[f.Key()]
		if f.Kind == Violation && (t.Looks == 1 || since != t.first || now.Sub(since) < f.MayLast) {
			out[i].Kind = Unsettled
		}
	}
	sortFindings(out)
	return out
}

// Has reports whether a finding is of one of the kinds.
func Has(found []Finding, kinds ...string) bool {
	return slices.ContainsFunc(found, func(f Finding) bool { return slices.Contains(kinds, f.Kind) })
}
