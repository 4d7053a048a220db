package results

import (
	"cmp"
	"slices"
)

// requestInterval is how many seconds of requests one event sums up.
const requestInterval = 0.25

// A Request is one request of a visitor. Times are in seconds, as in an [Event].
type Request struct {
	Node string // from which it was sent
	At   float64
	Took float64
	Err  error
}

// RequestEvents sums up the requests to a job, by the time at which they were sent. It omits those whose own node died or froze
// meanwhile, according to the events of the run: their visitor went down with the node.
func RequestEvents(job string, requests []Request, run []Event) []Event {
	deaths := slices.DeleteFunc(slices.Clone(run), func(e Event) bool {
		return e.What != LabKill && e.What != LabUnplug && e.What != LabFreeze
	})
	bySending := func(a, b Request) int { return cmp.Compare(a.At, b.At) }

	var events []Event
	for _, r := range slices.SortedFunc(slices.Values(requests), bySending) {
		if slices.ContainsFunc(deaths, r.interruptedBy) {
			continue
		}
		if len(events) == 0 || r.At >= events[len(events)-1].At+requestInterval {
			events = append(events, Event{At: r.At, What: LabRequests, Job: job})
		}

		e := &events[len(events)-1]
		e.Requests++
		e.Slowest = max(e.Slowest, r.Took)
		if r.Err != nil {
			e.Failed++
			e.Text = cmp.Or(e.Text, r.Node+": "+r.Err.Error())
		}
	}
	return events
}

func (r Request) interruptedBy(fault Event) bool {
	return slices.Contains(fault.Nodes, r.Node) && r.At <= fault.At && fault.At <= r.At+r.Took
}

// sumRequests adds up all requests of a run.
func sumRequests(events []Event) Event {
	var total Event
	for _, e := range events {
		total.Requests += e.Requests
		total.Failed += e.Failed
		total.Slowest = max(total.Slowest, e.Slowest)
	}
	return total
}
