// Package isolation decides which jobs may reach which.
//
// Each job is attached to some networks, see [Attachments]. In an isolated cluster, two jobs reach each other only if they share one,
// and a job that is only on internal networks has no egress. An open cluster allows everything, and only counts the [Denials] that
// isolation would cause.
//
// A [Policy] is that decision for all jobs at one time. Package peer/network/enforcer puts it into force on a node.
package isolation

import (
	"encoding/json"
	"maps"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/runtime"
)

// A Policy defines which jobs may connect to each other. A copy is a snapshot.
type Policy struct {
	Isolated bool // otherwise all is allowed, and denials are only counted
	Jobs     index.Map[api.Attachment]
}

// storedPolicy is the JSON form of a Policy. An agent reads the policy of the agent that replaces it,
// so the field names must not change.
type storedPolicy struct {
	Isolated bool                      `json:"isolated"`
	Jobs     map[string]api.Attachment `json:"jobs"`
}

// MarshalJSON implements [json.Marshaler].
func (p *Policy) MarshalJSON() ([]byte, error) {
	return json.Marshal(storedPolicy{p.Isolated, maps.Collect(p.Jobs.All())})
}

// UnmarshalJSON implements [json.Unmarshaler].
func (p *Policy) UnmarshalJSON(text []byte) error {
	var stored storedPolicy
	if err := json.Unmarshal(text, &stored); err != nil {
		return err
	}
	*p = Policy{stored.Isolated, index.MapOf(stored.Jobs)}
	return nil
}

// Permits reports whether the containers of one job may connect to another.
func (p *Policy) Permits(from, to string) bool { return !p.Isolated || p.Connects(from, to) }

// Connects reports whether two jobs share a network.
func (p *Policy) Connects(from, to string) bool { return p.Jobs.Get(from).Reaches(p.Jobs.Get(to)) }

// Separates reports whether both jobs exist and share no network. It is false for a removed job, so that job's connections stay open until
// its tasks stop.
func (p *Policy) Separates(from, to string) bool {
	return p.Jobs.Has(from) && p.Jobs.Has(to) && !p.Connects(from, to)
}

// Filter returns the packet filter that enforces the policy for a node's running containers.
func (p *Policy) Filter(running []action.Container) runtime.Filter {
	if !p.Isolated {
		return runtime.Filter{}
	}

	filter := runtime.Filter{Isolated: true}
	for attachment := range p.Jobs.Values() {
		if attachment.Internal {
			filter.HasInternal = true
		}
	}
	for _, container := range running {
		filter.Members = append(filter.Members, runtime.FilterMember{
			Container:  container.Container,
			Attachment: p.Jobs.Get(container.Labels.Job),
		})
	}
	return filter
}
