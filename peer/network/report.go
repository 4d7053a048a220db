package network

import (
	"strings"

	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/network/httpproxy"
	"github.com/exitae337/orchestergo/peer/network/mesh"
	"github.com/exitae337/orchestergo/runtime"
)

// Conditions returns what is wrong with the network of this node.
func (n *Network) Conditions() []alerts.Condition {
	var out []alerts.Condition
	for job, ports := range n.mesh.Unopened() {
		for port, why := range ports {
			out = append(out, alerts.Condition{Fact: alerts.ClosedPort{Job: job, Port: port, Why: why}})
		}
	}
	for _, attempt := range n.proxy.FailingTasks() {
		out = append(out, alerts.Condition{Fact: alerts.FailingTask{Attempt: attempt}})
	}
	if jobs := n.UnfilteredJobs(); len(jobs) > 0 && n.IsIsolated() {
		out = append(out, alerts.Condition{Fact: alerts.UnfilteredJobs{Jobs: reason.List(jobs).String()}})
	} else if len(jobs) > 0 && n.mesh.Gateway() != nil {
		out = append(out, alerts.Condition{Fact: alerts.OffNetworkJobs{Jobs: reason.List(jobs).String()}})
	}
	return out
}

// reportNetwork is mesh.Config.ReportNetwork.
func (n *Network) reportNetwork(missing error) {
	why := ""
	if missing != nil {
		why = missing.Error()
	}

	// Messages describe the effect in their own words, so keep only the cause.
	if _, cause, ok := strings.Cut(why, runtime.ErrNoNetwork.Error()+": "); ok {
		why = cause
	}

	n.state.Update(func(c *core.Core) { c.Machine.SetNoTaskNetwork(why) })
	n.state.Wake()
}

// ClosedPorts counts the ingress ports and ports of domains that this node has failed to open.
func (n *Network) ClosedPorts() (count int) {
	for _, ports := range n.mesh.Unopened() {
		count += len(ports)
	}
	return count
}

// ServiceStats returns the counts of the connections that this node has carried, by job.
func (n *Network) ServiceStats() map[string]mesh.Stats { return n.mesh.Stats() }

// RequestStats returns the counts of the requests at domains that this node has served.
func (n *Network) RequestStats() map[string]httpproxy.Requests { return n.proxy.Stats() }

// RequestCounts returns how many requests at domains this node has passed on for each job, and how many of them have failed.
func (n *Network) RequestCounts() map[string]alerts.RequestCount {
	out := map[string]alerts.RequestCount{}
	for job, r := range n.proxy.Stats() {
		count := alerts.RequestCount{Failed: r.ByClass[4]}
		for _, requests := range r.ByClass {
			count.All += requests
		}
		out[job] = count
	}
	return out
}

// ServiceFaults returns the services for which this node cannot listen, or has refused a connection. It never waits.
func (n *Network) ServiceFaults() (out []alerts.Service) {
	for name, s := range n.mesh.Stats() {
		if len(s.ListenErrors) > 0 || s.Refusal != "" {
			out = append(out, alerts.Service{
				Name: name, ListenErrors: s.ListenErrors, HasInternalErrors: len(s.InnerListenErrors) > 0, Refusal: s.Refusal, RefusedAt: s.RefusedAt,
			})
		}
	}
	return out
}
