package alerts

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Requests are evaluated per minute, and minutes without requests are ignored. A burst of errors therefore counts only as one minute, and a
// site with few visitors can still raise an alert. A minute is bad if at least half of its requests failed.
const (
	minutesJudged = 5
	minBadMinutes = 3               // the number of bad minutes that raises the alert
	minFailures   = 5               // the minimum number of failed requests in the bad minutes
	failingCalm   = 3 * time.Minute // from the last bad minute to the end of the alert, if a good one has followed
)

// RequestCount counts requests at the domains of a job.
type RequestCount struct{ All, Failed uint64 }

// Requests tracks the HTTP requests that this node proxies, and derives conditions from them. The zero value is ready to use.
type Requests struct {
	jobs     map[string]*traffic
	servedAt time.Time // when the last request was seen
}

// traffic holds the recent request statistics of one job.
type traffic struct {
	total   RequestCount // the cumulative counts at the last check
	current minute
	minutes []minute // the latest complete minutes that had requests, oldest first
	failing bool
}

// A minute holds the request counts of a one-minute window.
type minute struct {
	RequestCount
	end time.Time
}

// Observe takes each job's cumulative request counts since the agent started. It returns a condition for each job whose requests are mostly
// failing, and [HasClients] if this node has received any request recently.
func (r *Requests) Observe(w *world.World, totals map[string]RequestCount) (out []Condition) {
	jobs := make(map[string]*traffic, len(totals))
	for name, total := range totals {
		j := w.Index.Jobs[name]
		if j == nil || !isActive(j) && !servesWithoutTasks(j) {
			continue
		}

		// Start over if the job is new or its counters were reset.
		t := r.jobs[name]
		if t == nil || total.All < t.total.All || total.Failed < t.total.Failed {
			t = &traffic{total: total}
		}
		jobs[name] = t

		if total.All > t.total.All {
			r.servedAt = w.Now
		}

		// Count requests only while the job should be able to answer. Otherwise a more specific alert explains the failures.
		if shouldAnswer(w, name) || servesWithoutTasks(j) {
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

// endMinute closes the current one-minute window, starts the next, and decides from the recent windows whether the job's requests count as
// failing.
func (t *traffic) endMinute(now time.Time) {
	if t.current.All > 0 {
		t.minutes = append(t.minutes, t.current)
	}
	t.current = minute{end: now.Add(time.Minute)}
	t.minutes = t.minutes[max(0, len(t.minutes)-minutesJudged):]
	t.minutes = slices.DeleteFunc(t.minutes, func(m minute) bool { return now.Sub(m.end) > historyKept })

	// A minute is bad if at least half of its requests failed.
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

	// If neither threshold is reached, the state stays as it is.
	switch {
	case bad == 0, lastGood.After(lastBad) && now.Sub(lastBad) >= failingCalm:
		t.failing = false
	case bad >= minBadMinutes && failures >= minFailures:
		t.failing = true
	}
}

// withFailingRequests appends an alert for each job whose requests are mostly failing on some node. It skips a job that has no healthy task
// if an alert in the list already explains why.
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

		message := reason.New(reason.RequestsFail, name, formatNames(servedDomains(j)), formatNames(nodes[name]))
		a := newJobAlert(api.AlertDomainFailing, j, slices.MinFunc(began[name], time.Time.Compare), message, reason.RunRequestLog)

		// Name a reporting node, so that the alert is not considered resolved just because that node is unreachable.
		a.Node = slices.Min(nodes[name])
		all = append(all, a)
	}
	return all
}

// servedDomains returns the job's domains, including their paths, whose requests are proxied to its tasks or to an external server.
func servedDomains(j *record.Job) (names []string) {
	for _, d := range j.Spec.Domains {
		if !d.Redirects() && j.Serves(d) {
			names = append(names, d.Name+d.Path)
		}
	}
	return names
}

// servesWithoutTasks reports whether the job wants no tasks but proxies requests to an external server. The job may be nil.
func servesWithoutTasks(j *record.Job) bool {
	return j != nil && !isActive(j) && len(servedDomains(j)) > 0
}

// MarkFailing updates a domain's status from the domain_failing alerts of the jobs that serve it. It appends their messages to the reason,
// and changes the state from ready to failing.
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
