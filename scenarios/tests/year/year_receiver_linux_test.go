package year

import (
	"encoding/json"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/exitae337/orchestergo/api"
)

const (
	checkTold  check = "told"  // the receiver knows of a service that is unreachable for ten minutes, or for half of an hour
	checkOver  check = "over"  // ten minutes after all is well, its last word is that it is over
	checkNoise check = "noise" // it gets no alert that begins while all is well
)

// toldWithin is how long the last word of the receiver may be wrong.
const toldWithin = 10 * time.Minute

// aftermath is how long after a fault an alert may still begin. Nodes inspect their volumes once a minute.
const aftermath = time.Minute

// A receiver is the webhook of a year.
type receiver struct {
	mu      sync.Mutex
	open    map[string]api.Alert // by id: the alerts of which its last word is that they last
	fresh   []api.Alert          // the alerts that have fired since the last check
	lines   []string             // of all messages
	offline map[*machine]bool    // these do not reach it
}

// An uplink is the way from a machine to the receiver.
type uplink struct {
	y    *year
	from *machine
}

func (u uplink) RoundTrip(req *http.Request) (*http.Response, error) {
	var body struct {
		Message          string
		Firing, Resolved []api.Alert
	}
	if err := json.NewDecoder(req.Body).Decode(&body); err != nil {
		return nil, err
	}
	r := &u.y.receiver
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.offline[u.from] {
		return nil, syscall.ENETUNREACH
	}
	u.y.tell("the receiver gets\n%s", body.Message)
	r.fresh = append(r.fresh, body.Firing...)
	r.lines = append(r.lines, strings.Split(body.Message, "\n")...)
	for _, a := range body.Firing {
		r.open[a.ID] = a
	}
	for _, a := range body.Resolved {
		if _, known := r.open[a.ID]; !known {
			r.fresh = append(r.fresh, a) // it was over before its first message
		}
		delete(r.open, a.ID)
	}
	return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, nil
}

// startWithReceiver founds the cluster, and adds the receiver.
func (y *year) startWithReceiver() {
	y.receiver.open = map[string]api.Alert{}
	y.receiver.offline = map[*machine]bool{}
	y.startAll()
	_, err := y.machines[0].Agent.AddReceiver(y.t.Context(), api.ReceiverRequest{URL: "https://hook.example/year"})
	y.must(err)
}

// noteUplinks takes the receiver away from the machines that are isolated.
func (r *receiver) noteUplinks(machines []*machine) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range machines {
		r.offline[m] = m.isolated
	}
}

// heard returns the alerts that last as far as r knows.
func (r *receiver) heard() []api.Alert {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Collect(maps.Values(r.open))
}

// takeFresh returns the alerts that have fired since its last call.
func (r *receiver) takeFresh() []api.Alert {
	r.mu.Lock()
	defer r.mu.Unlock()
	fresh := r.fresh
	r.fresh = nil
	return fresh
}

// A client sends requests to each wanted service, through the nodes that are in reach.
type client struct {
	services map[string]*service
	tried    time.Time
	faultAt  time.Time // when something last happened that may deserve a message
}

// A service is what the client has seen of a job.
type service struct {
	on     *machine      // where it last ran; may be nil
	down   time.Duration // for how long it has not, without a break
	failed []time.Time   // the tries of the last hour that have failed
	short  time.Time     // when it last had fewer containers than it wants

	unanswered atomic.Bool // the last request has failed
}

// tryEvery is the shortest time between two tries of the client. Each counts for so long, so time does not while no node is in reach.
const tryEvery = 5 * time.Second

// checkMessages has the client try the services among jobs, and compares that with what the receiver has heard.
func (y *year) checkMessages(jobs []api.Job) {
	open := y.receiver.heard()
	services := map[string]*service{}
	for _, j := range where(jobs, serves) {
		s := y.tryService(j)
		services[j.Name] = s
		inHour := time.Duration(len(s.failed)) * tryEvery
		owed := s.down >= toldWithin || s.down > 0 && inHour >= time.Hour/2
		if owed && !slices.ContainsFunc(open, func(a api.Alert) bool { return s.isExplainedBy(a, j) }) {
			y.report(checkTold, "%s has been unreachable for %s, and for %s of an hour; the receiver knows of %+v",
				j.Name, s.down, inHour, open)
		}
	}
	y.client.services = services
	y.checkNeedlessAlerts(jobs)
	y.client.tried = time.Now()
}

// checkNeedlessAlerts checks that a fault explains each alert that has fired since the client's last try.
func (y *year) checkNeedlessAlerts(jobs []api.Job) {
	if y.hasFault() || y.needsAttention(jobs) {
		y.client.faultAt = time.Now()
	}

	for _, a := range y.receiver.takeFresh() {
		if a.Since.Sub(y.client.faultAt) > aftermath || time.Since(y.client.faultAt) > toldWithin {
			y.report(checkNoise, "nothing has gone wrong since %s, and the receiver gets %s, which began at %s: %s",
				clock(y.client.faultAt), a.Kind, clock(a.Since), a.Message)
		}
	}
}

// tryService counts the last request to j and sends the next. It returns what the client knows of j.
func (y *year) tryService(j api.Job) *service {
	s := y.client.services[j.Name]
	if s == nil {
		s = &service{}
	}
	running := 0
	for _, m := range y.those(func(m *machine) bool { return !m.isolated }) {
		for range m.running(j.Name) {
			running++
			s.on = m
		}
	}
	s.failed = where(s.failed, func(at time.Time) bool { return time.Since(at) < time.Hour })
	if s.unanswered.Load() {
		s.down += tryEvery
		s.failed = append(s.failed, time.Now())
	} else {
		s.down = 0
	}
	if running < j.Replicas {
		s.short = time.Now()
	}
	y.send(j.Name, s)
	return s
}

// isExplainedBy reports whether a tells that j does not serve, or that the machine on which it did is away with its tasks. One that has
// just come back still counts as away, since its tasks have yet to start.
func (s *service) isExplainedBy(a api.Alert, j api.Job) bool {
	if a.Kind == api.AlertNodeAway {
		return s.on != nil && a.Node == s.on.Name && s.on.troubledSince(time.Now()) && !strings.Contains(a.Message, "no task")
	}
	return isOfTasks(a) && (a.Job == j.Name || a.Job == j.NetworkOf())
}

// isOfTasks reports whether a says that tasks do not run.
func isOfTasks(a api.Alert) bool {
	return slices.Contains([]api.AlertKind{api.AlertTaskUnserved, api.AlertTaskCrashing, api.AlertServiceDown}, a.Kind)
}

// hasFault reports whether a service is down, a volume is damaged, or a machine or link has failed since the client's last try.
func (y *year) hasFault() bool {
	for _, s := range y.client.services {
		if s.down >= time.Minute {
			return true
		}
	}
	return !y.wellSince(y.client.tried) || slices.ContainsFunc(y.allData(), func(d *data) bool { return d.harmed })
}

// needsAttention reports whether the operator's commands have left data in a state that deserves a message: copies lack some storage
// of a job, a volume has had too few copies for a minute, constraints leave too few machines for them, a volume was just set aside,
// or tasks use a volume without the data that another program wrote under its name.
func (y *year) needsAttention(jobs []api.Job) bool {
	for _, j := range jobs {
		allowed := where(y.machines, func(m *machine) bool { return !excludes(j, m) })
		if j.Copies > 0 && len(allowed) <= j.Copies {
			return true
		}
	}
	for key, t := range y.trails {
		if t.isUnnamed() && (view{jobs: jobs}).job(key.job).Copies > 0 {
			return true
		}
	}
	for _, d := range y.data {
		if !d.short.IsZero() && time.Since(d.short) >= time.Minute {
			return true
		}
	}
	passedOver := slices.ContainsFunc(y.outside.writes, func(w *outsideWrite) bool { return !w.released && y.sources[w.volume] })
	isRecent := func(e api.Event) bool { return !e.Time.Before(y.client.tried) }
	return passedOver || slices.ContainsFunc(y.events(api.EventVolumeSetAside), isRecent)
}

// checkFailoverTold checks that the receiver has heard of the failover of a volume, with the time of the data that are left.
func (y *year) checkFailoverTold(volume string) {
	names := regexp.MustCompile(`\b` + regexp.QuoteMeta(volume) + `\b`)
	timeOfDay := regexp.MustCompile(`\d\d:\d\d`)

	y.receiver.mu.Lock()
	lines := slices.Clone(y.receiver.lines)
	y.receiver.mu.Unlock()

	tells := func(line string) bool {
		message, _, _ := strings.Cut(line, "(since ") // that is the time of the alert
		return names.MatchString(message) && timeOfDay.MatchString(message)
	}
	if !slices.ContainsFunc(lines, tells) {
		y.report(checkTold, "%s has failed over, and no message names it with a time; the receiver has got %q", volume, lines)
	}
}

// noteMistake notes whether a command that has ended may leave something that needs attention.
func (y *year) noteMistake(c *call) {
	failed := c.code != 0 && !c.refused
	unchecked := c.has("-d") || c.has("--schedule")
	mayBeLost := c.writesJobs() && slices.ContainsFunc(c.beside, func(o *call) bool { return o.writesJobs() && o.on != c.on })
	if failed || unchecked || mayBeLost || c.has("--without-data") {
		y.client.faultAt = time.Now()
	}
}

// lostChanges returns the alerts about lost changes from all nodes, because only those that had a change know of its loss.
func (y *year) lostChanges() (lost []api.Alert) {
	for _, m := range y.those((*machine).reachable) {
		if all, err := m.Agent.Alerts(y.t.Context()); err == nil {
			lost = append(lost, where(all, func(a api.Alert) bool { return a.Kind == api.AlertChangeLost })...)
		}
	}
	return lost
}

// checkAllClear lets ten minutes pass after the last fault. Then the receiver may believe in no alert that is not true.
func (y *year) checkAllClear() {
	const lately = 3 * time.Minute      // more than an alert that has left the list takes to be over
	well := time.Now().Add(time.Minute) // tasks have started by then
	y.idle(toldWithin - lately)
	listed := map[string]bool{}
	for range lately / tryEvery {
		all, _ := y.alerts()
		for _, a := range slices.Concat(all, y.lostChanges()) {
			listed[a.ID] = true
		}
		y.idle(tryEvery)
	}
	open := y.receiver.heard()
	for _, a := range open {
		s := y.client.services[a.Job]
		j := y.viewOf(y.asked()).job(a.Job)
		lingers := a.Kind == api.AlertTaskCrashing // for up to ten minutes after the last crash
		runs := isOfTasks(a) && !lingers && s != nil && s.short.Before(well) && serves(j) && j.Status.State == api.JobRunning
		back := (a.Kind == api.AlertNodeAway || a.Kind == api.AlertNodeCutOff) && y.named(a.Node).reachable()
		if runs || back || !listed[a.ID] {
			y.report(checkOver, "the last word of the receiver is: %s (orch status has it: %t)", a.Message, listed[a.ID])
		}
	}
}
