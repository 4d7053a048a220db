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
	Uncopied  = "uncopied"   // a task's volumes have fewer replicas than its job wants, or older ones
	Alert     = "alert"      // an alert of the cluster; Rule is its kind, Found its sentence, and Expected its command
	Bound     = "bound"      // a task cannot move when its node fails, since its data is there
)

// Kinds lists all kinds, the worst first.
var Kinds = []string{Violation, Unsettled, Silent, NotServed, Unhealthy, Uncopied, Alert, Bound}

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

// Key identifies a finding across rounds of checks: the same problem has the same key each time.
func (f Finding) Key() string {
	return strings.Join([]string{f.Rule, f.Job, f.Task, string(f.Node), f.Subject}, " ")
}

// WithAlerts returns found and a finding for each of alerts, sorted. Nodes gives the ids of the nodes that the alerts name.
func WithAlerts(found []Finding, alerts []api.Alert, nodes []api.Node) []Finding {
	all := slices.Clone(found)
	for _, a := range alerts {
		f := Finding{Kind: Alert, Rule: string(a.Kind), Job: a.Job, Task: a.Task, NodeName: a.Node, Found: a.About + ": " + a.Message,
			Expected: a.Command, Subject: a.ID}
		if i := slices.IndexFunc(nodes, func(n api.Node) bool { return n.Name == a.Node }); i >= 0 {
			f.Node = nodes[i].ID
		}
		all = append(all, f)
	}
	sortFindings(all)
	return all
}

func sortFindings(list []Finding) {
	slices.SortFunc(list, func(a, b Finding) int {
		return cmp.Or(cmp.Compare(slices.Index(Kinds, a.Kind), slices.Index(Kinds, b.Kind)),
			cmp.Compare(a.Rule, b.Rule), cmp.Compare(a.Job, b.Job), cmp.Compare(a.Task, b.Task),
			cmp.Compare(a.NodeName, b.NodeName), cmp.Compare(a.Key(), b.Key()))
	})
}

// A History collects the findings of several rounds of checks. A single round can mislead, since the nodes do not report at the same
// instant.
type History struct {
	Began  time.Time // when the first round began
	Rounds int       // how many rounds were added
	Found  []Finding // the findings of the last round

	first time.Time            // when the first round ended
	since map[string]time.Time // by key: since when each of Found has been found in every round
	same  bool                 // the last two rounds had the same findings
}

// Add records the findings of a round of checks that ended at now.
func (h *History) Add(now time.Time, found []Finding) {
	h.Rounds++
	if h.Rounds == 1 {
		h.first = now
	}
	since := make(map[string]time.Time, len(found))
	for _, f := range found {
		since[f.Key()] = now
		if before, known := h.since[f.Key()]; known {
			since[f.Key()] = before
		}
	}
	h.same = h.Rounds > 1 && maps.EqualFunc(since, h.since, func(_, _ time.Time) bool { return true })
	h.since, h.Found = since, found
}

// Over reports whether another round of checks would be useless: the last found nothing, or the last two found the same and none of
// it passes by itself, or wait has elapsed since h.Began.
func (h *History) Over(now time.Time, wait time.Duration) bool {
	mayPass := Has(h.Found, Violation, Unsettled)
	return len(h.Found) == 0 || h.same && !mayPass || now.Sub(h.Began) >= wait
}

// Verdict returns the findings of the last round, sorted. A violation is downgraded to [Unsettled] if there was only one round, if
// some round did not find it, or if it has lasted less than its MayLast.
func (h *History) Verdict(now time.Time) []Finding {
	out := slices.Clone(h.Found)
	for i, f := range out {
		since := h.since[f.Key()]
		if f.Kind == Violation && (h.Rounds == 1 || since != h.first || now.Sub(since) < f.MayLast) {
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
