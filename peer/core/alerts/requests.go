package alerts

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Requests are judged by the minute, and minutes without any are left out. So a burst of errors weighs no more than its minute, and a
// site with few visitors has an alert too. A minute is bad if at least half of its requests have failed.
const (
	minutesJudged = 5
	minBadMinutes = 3               // of those judged, for the alert to begin
	minFailures   = 5               // in these bad minutes
	failingCalm   = 3 * time.Minute // from the last bad minute to the end of the alert, if a good one has followed
)

// RequestCount counts requests at the domains of a job.
type RequestCount struct{ All, Failed uint64 }

// Requests finds the conditions that follow from the requests which this node passes on. The zero value has seen none.
type Requests struct {
	jobs     map[string]*traffic
	servedAt time.Time // when the last request was seen
}

// traffic is what became of the requests for one job.
type traffic struct {
	total   RequestCount // at the last look
	current minute
	minutes []minute // the latest whole ones with requests, oldest first
	failing bool
}

// A minute counts the requests until its end.
type minute struct {
	RequestCount
	end time.Time
}

// Observe takes the counts of each job since the agent started, and returns the conditions.
func (r *Requests) Observe(w *world.World, totals map[string]RequestCount) (out []Condition) {
	jobs := make(map[string]*traffic, len(totals))
	for name, total := range totals {
		j := w.Index.Jobs[name]
		if j == nil || !isActive(j) && !servesWithoutTasks(j) {
			continue
		}

		t := r.jobs[name]
		if t == nil || total.All < t.total.All || total.Failed < t.total.Failed {
			t = &traffic{total: total}
		}
		jobs[name] = t

		if total.All > t.total.All {
			r.servedAt = w.Now
		}
		if shouldAnswer(w, name) || servesWithoutTasks(j) { // else the failures have an alert that says more
			t.current.All += total.All - t.total.All
			t.current.Failed += total.Failed - t.total.Failed
		}

		t.total = total
		if !w.Now.Before(t.current.end) {
			t.endMinute(w.Now)
		}
		if t.failing {
			out = append(out, Condition{Fact: FailingRequests{name}})
		}
	}

	r.jobs = jobs
	if w.Now.Sub(r.servedAt) < historyKept {
		out = append(out, Condition{Fact: HasClients{}})
	}
	return out
}

// endMinute begins the next minute, and judges those that are over.
func (t *traffic) endMinute(now time.Time) {
	if t.current.All > 0 {
		t.minutes = append(t.minutes, t.current)
	}
	t.current = minute{end: now.Add(time.Minute)}
	t.minutes = t.minutes[max(0, len(t.minutes)-minutesJudged):]
	t.minutes = slices.DeleteFunc(t.minutes, func(m minute) bool { return now.Sub(m.end) > historyKept })

	var bad, failures uint64
	var lastBad, lastGood time.Time
	for _, m := range t.minutes {
		if 2*m.Failed < m.All {
			lastGood = m.end
			continue
		}
		bad++
		failures += m.Failed
		lastBad = m.end
	}

	switch {
	case bad == 0, lastGood.After(lastBad) && now.Sub(lastBad) >= failingCalm:
		t.failing = false
	case bad >= minBadMinutes && failures >= minFailures:
		t.failing = true
	}
}

// withFailingRequests returns all with an alert for each job most of whose requests fail on some node, unless one of all says why.
func withFailingRequests(in Input, all []api.Alert) []api.Alert {
	w := in.World
	nodes := map[string][]string{}
	began := map[string][]time.Time{}
	for id, report := range in.Reports {
		for f, since := range facts[FailingRequests](report) {
			if w.Node(id).PresenceAt(w.Now, 0) != world.Gone {
				nodes[f.Job] = append(nodes[f.Job], w.NameOf(id))
				began[f.Job] = append(began[f.Job], since)
			}
		}
	}

	for name := range nodes {
		j := w.Index.Jobs[name]
		if j == nil || len(servedDomains(j)) == 0 {
			continue
		}
		if !shouldAnswer(w, name) && slices.ContainsFunc(all, func(a api.Alert) bool { return a.Job == name && explainsOutage(a) }) {
			continue
		}

		message := reason.New(reason.RequestsFail, name, inWords(servedDomains(j)), inWords(nodes[name]))
		a := ofJob(api.AlertDomainFailing, j, slices.MinFunc(began[name], time.Time.Compare), message, reason.RunRequestLog)
		a.Node = slices.Min(nodes[name]) // while that is away, the alert is only out of sight
		all = append(all, a)
	}
	return all
}

// servedDomains returns the domains whose requests go to the tasks of j or to a server outside, with their paths.
func servedDomains(j *record.Job) (names []string) {
	for _, d := range j.Spec.Domains {
		if !d.Redirects() && j.Serves(d) {
			names = append(names, d.Name+d.Path)
		}
	}
	return names
}

// servesWithoutTasks reports whether j, which may be nil, wants no tasks, but leads requests to a server outside.
func servesWithoutTasks(j *record.Job) bool {
	return j != nil && !isActive(j) && len(servedDomains(j)) > 0
}

// MarkFailing adds to the site s what the list of alerts says of its requests.
func MarkFailing(s *api.DomainStatus, list []api.Alert) {
	for _, a := range list {
		leadsToJob := func(r api.DomainRoute) bool { return r.Job == a.Job && !r.Domain.Redirects() }
		if a.Kind != api.AlertDomainFailing || !slices.ContainsFunc(s.Routes, leadsToJob) {
			continue
		}
		s.Reason = reason.Join(s.Reason, a.Message)
		if s.State == api.DomainReady {
			s.State = api.DomainFailing
		}
	}
}
