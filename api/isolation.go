package api

import (
	"context"
	"slices"
	"time"
)

// LabelInternalNetworks is the label that has those networks of a job that have no egress. It is written like [LabelNetworks].
const LabelInternalNetworks = "orch.internal-networks"

// InternalNetworks returns those of [Job.Networks] that j marks as internal.
func (j Job) InternalNetworks() []string {
	return slices.DeleteFunc(j.listLabel(LabelInternalNetworks), func(name string) bool { return !slices.Contains(j.Networks(), name) })
}

// SetInternalNetworks stores names in the labels of j, where [Job.InternalNetworks] reads them.
func (j *Job) SetInternalNetworks(names []string) { j.setListLabel(LabelInternalNetworks, names) }

// Attachment says on which networks the tasks of a job are.
type Attachment struct {
	// Networks are sorted. A sidecar has those of its network owner, and a job with canaries those of both versions.
	Networks []string `json:"networks,omitempty"`
	Host     bool     `json:"host,omitempty"`     // the tasks use the network of their machine
	Internal bool     `json:"internal,omitempty"` // all its networks are internal, so an isolated cluster gives it no egress
}

// Shared returns the networks on which both a and b are.
func (a Attachment) Shared(b Attachment) []string {
	return slices.DeleteFunc(slices.Clone(a.Networks), func(name string) bool { return !slices.Contains(b.Networks, name) })
}

// Reaches reports whether an isolated cluster lets tasks with the attachment a connect to a service with the attachment to.
func (a Attachment) Reaches(to Attachment) bool { return a.Host || len(a.Shared(to)) > 0 }

// Network is a name that jobs share in order to reach each other. It exists while a job names it.
type Network struct {
	Name       string   `json:"name"`
	Jobs       []string `json:"jobs"`                  // sorted
	InternalBy string   `json:"internal_by,omitempty"` // a job that marks it as internal; missing if it is not
}

// NetworkList has the networks of a cluster.
type NetworkList struct {
	Isolated bool                  `json:"isolated"` // the networks are enforced; otherwise each task reaches all services
	Networks []Network             `json:"networks"` // sorted by name
	Jobs     map[string]Attachment `json:"jobs"`     // by the name of the job
}

// Denial counts the tries of one job to reach another with which it shares no network. An isolated cluster has refused them, and an
// open one has let them pass.
type Denial struct {
	From  string    `json:"from"`  // the job of the client
	To    string    `json:"to"`    // the job of the service
	Count int64     `json:"count"` // connections, UDP sessions and DNS queries
	Last  time.Time `json:"last"`
}

// IsolationReport says what isolation cuts, or would cut.
type IsolationReport struct {
	Isolated bool     `json:"isolated"`
	Denials  []Denial `json:"denials"`  // of all nodes that answer, sorted by client and service
	Internal []string `json:"internal"` // the jobs that have only internal networks, sorted
	Watched  Duration `json:"watched"`  // for how long all of these nodes have counted
	// Obstacles has a sentence for each member that cannot enforce networks or does not answer. With any, an open cluster stays open.
	Obstacles []string `json:"obstacles"`
}

// Isolation says whether a cluster enforces its networks.
type Isolation struct {
	Isolated *bool `json:"isolated"` // required, so that an empty request opens no cluster
}

// Validate returns an error with the code Invalid if i does not say what it asks for.
func (i Isolation) Validate() error {
	if i.Isolated == nil {
		return Errorf(Invalid, "the field isolated is required").WithHint(`send {"isolated":true} or {"isolated":false}`)
	}
	return nil
}

// NetworkServer is a Service that can keep the networks of jobs apart.
type NetworkServer interface {
	// Networks lists the networks, and which jobs are on them.
	Networks(ctx context.Context) (NetworkList, error)
	// IsolationReport asks all members what isolation cuts, and whether they can enforce it.
	IsolationReport(ctx context.Context) (IsolationReport, error)
	// SetIsolation isolates or opens the cluster, and restarts no task. It fails with NotSupported if there are obstacles to isolation.
	SetIsolation(ctx context.Context, i Isolation) (Isolation, error)
}
