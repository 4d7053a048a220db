package network

import (
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/internal/events"
	"github.com/exitae337/orchestergo/peer/internal/network/httpproxy"
	"github.com/exitae337/orchestergo/peer/internal/network/mesh"
)

// Conditions returns what is wrong with the network of this node.
func (n *Network) Conditions() []alerts.Condition {
	var out []alerts.Condition
	for job, ports := range n.mesh.Unopened() {
		for port, why := range ports {
			out = append(out, alerts.Condition{Fact: alerts.ClosedPort{Job: job, Port: port, Why: why}})
		}
	}
	return out
}

// ServiceStats returns the counts of the connections that this node has carried, by job.
func (n *Network) ServiceStats() map[string]mesh.Stats { return n.mesh.Stats() }

// RequestStats returns the counts of the requests at domains that this node has served.
func (n *Network) RequestStats() map[string]httpproxy.Requests { return n.proxy.Stats() }

// Alarms returns an alarm for each service to which this node cannot proxy connections.
func (n *Network) Alarms(now time.Time) map[string]events.Alarm {
	alarms := map[string]events.Alarm{}
	for job, s := range n.mesh.Stats() {
		why, since := strings.Join(s.ListenErrors, "; "), now
		if why == "" && s.Refusal != "" && now.Sub(s.RefusedAt) < refusalAlarm {
			why, since = s.Refusal, s.RefusedAt
		}
		if why == "" {
			continue
		}
		alarms["service/"+job] = events.Alarm{
			Kind: api.EventAlarmService, Node: n.state.ID, Name: n.cfg.Name, Since: since,
			What: reason.Cut("connections to "+job+" are refused: "+why, 300),
			Over: "connections to " + job + " have not been refused for " + refusalAlarm.String(),
		}
	}
	return alarms
}
