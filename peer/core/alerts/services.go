package alerts

import (
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/world"
)

const (
	refusalLasts = time.Minute     // how long the alarm lasts after a refused connection
	refusalGrace = 5 * time.Minute // the delay before the alert, since updates and moves also refuse some connections
)

// A Service describes this node's failures to proxy connections to one service.
type Service struct {
	Name         string // usually the name of a job
	ListenErrors []string
	Inner        bool   // some ListenErrors are not about ingress ports, which have their own alerts
	Refusal      string // why the last refused connection reached no task
	RefusedAt    time.Time
}

// serviceAlarms returns an alarm for each service for which this node cannot listen or has recently refused a connection.
func serviceAlarms(w *world.World, services []Service) (out []Alarm) {
	for _, s := range services {
		a := Alarm{Cause: CauseService, Subject: s.Name}
		refuses := s.Refusal != "" && w.Now.Sub(s.RefusedAt) < refusalLasts
		why := strings.Join(s.ListenErrors, "; ")
		if why == "" && refuses {
			why, a.Since = s.Refusal, s.RefusedAt
		}
		if why == "" {
			continue
		}

		a.Event = reason.Cut("connections to "+s.Name+" are refused: "+why, 300)

		// Report the problem to other nodes only if no more specific alert covers it.
		if s.Inner || refuses && shouldAnswer(w, s.Name) {
			a.fact = RefusedConnections{s.Name}
		}
		out = append(out, a)
	}
	return out
}

// shouldAnswer reports whether the named job has a task that appears healthy, so that connections should succeed. A job without such a task
// is stopped, is starting, or has a more specific alert.
func shouldAnswer(w *world.World, job string) bool {
	j := w.Index.Jobs[job]
	if j == nil || !isActive(j) {
		return false
	}
	for i := range w.Wanted(j) {
		if a := w.Slots(j.Slot(i)); a != nil && a.Good() && w.Node(a.Owner()).Up() {
			if trouble, _ := problemOf(w, j, a.Key); trouble == "" {
				return true
			}
		}
	}
	return false
}

// serviceAlerts returns an alert for each service to which live nodes have been refusing connections for at least refusalGrace.
func serviceAlerts(in Input) (out []api.Alert) {
	w := in.World
	nodes := map[string][]string{}
	began := map[string][]time.Time{}
	for id, report := range in.Reports {
		for f, since := range facts[RefusedConnections](report) {
			if w.Node(id).Up() && hasLasted(w, since, refusalGrace) {
				nodes[f.Service] = append(nodes[f.Service], w.NameOf(id))
				began[f.Service] = append(began[f.Service], since)
			}
		}
	}

	for name := range nodes {
		a := api.Alert{
			ID: ID(api.AlertConnectionsRefused, name), Kind: api.AlertConnectionsRefused, About: "service " + name,
			Since:   slices.MinFunc(began[name], time.Time.Compare),
			Message: reason.New(reason.ServiceRefuses, name, formatNames(nodes[name])).String(), Command: reason.ShowRefusals,
		}
		if j := w.Index.Jobs[name]; j != nil {
			a.About = "job " + name
			a.Job, a.Project = name, j.Spec.Project()
		}
		out = append(out, a)
	}
	return out
}
