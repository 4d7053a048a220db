// Package isolation decides which jobs may reach which.
//
// Each job is attached to some networks, see [Attachments]. In an isolated cluster, two jobs reach each other only if they share one,
// and a job that is only on internal networks has no egress. An open cluster allows everything, and only counts the [Denials] that
// isolation would cause.
//
// A [Policy] is that decision for all jobs at one time. Package peer/internal/network/enforcer puts it into force on a node.
package isolation

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// A Policy defines which jobs may connect to each other. An agent reads the policy of the agent that replaces it, so the JSON field names
// must not change.
type Policy struct {
	Isolated bool                      `json:"isolated"` // otherwise all is allowed, and denials are only counted
	Jobs     map[string]api.Attachment `json:"jobs"`
}

// Permits reports whether the containers of one job may connect to another.
func (p *Policy) Permits(from, to string) bool { return !p.Isolated || p.Connects(from, to) }

// Connects reports whether two jobs share a network.
func (p *Policy) Connects(from, to string) bool { return p.Jobs[from].Reaches(p.Jobs[to]) }

// Separates reports whether both jobs exist and share no network. It is false for a removed job, so that job's connections stay open until
// its tasks stop.
func (p *Policy) Separates(from, to string) bool {
	client, hasClient := p.Jobs[from]
	service, hasService := p.Jobs[to]
	return hasClient && hasService && !client.Reaches(service)
}

// NextPolicy computes which networks each job is on, and whether they are isolated. runningKnown is false if the node's
// running containers have not been listed.
func NextPolicy(last Policy, w *world.World, running []action.Container, runningKnown bool) Policy {
	next := Policy{Isolated: w.Index.Isolation.Isolated, Jobs: Attachments(w.Index.Jobs)}

	// Never lift isolation while the node is not ready, because it may have lost its cluster state.
	if last.Isolated && w.NotReady != nil {
		next.Isolated = true
	}

	hasContainers := map[string]bool{}
	for _, container := range running {
		hasContainers[container.Labels.Job] = true
	}

	// A removed job keeps its networks for as long as it may have containers on this node.
	for job, attachment := range last.Jobs {
		if _, exists := next.Jobs[job]; exists {
			continue
		}
		if hasContainers[job] || !runningKnown {
			next.Jobs[job] = attachment
		}
	}
	return next
}

// Filter returns the packet filter that enforces the policy for a node's running containers.
func (p *Policy) Filter(running []action.Container) runtime.Filter {
	if !p.Isolated {
		return runtime.Filter{}
	}

	filter := runtime.Filter{Isolated: true}
	for _, attachment := range p.Jobs {
		if attachment.Internal {
			filter.HasInternal = true
		}
	}
	for _, container := range running {
		filter.Members = append(filter.Members, runtime.FilterMember{
			Container:  container.Container,
			Attachment: p.Jobs[container.Labels.Job],
		})
	}
	return filter
}
