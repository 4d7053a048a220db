package api

import (
	"slices"
	"time"
)

// LabelInternalNetworks is the label that lists a job's internal networks, which allow no outbound traffic. It has the same format as
// [LabelNetworks].
const LabelInternalNetworks = "orch.internal-networks"

// InternalNetworks returns the networks in [Job.Networks] that j marks as internal.
func (j Job) InternalNetworks() []string {
	return slices.DeleteFunc(j.listLabel(LabelInternalNetworks), func(name string) bool { return !slices.Contains(j.Networks(), name) })
}

// SetInternalNetworks stores names in the labels of j, where [Job.InternalNetworks] reads them.
func (j *Job) SetInternalNetworks(names []string) { j.setListLabel(LabelInternalNetworks, names) }

// Attachment describes the networks that a job's tasks are attached to.
type Attachment struct {
	// Networks lists the network names, sorted. A sidecar has the networks of the job whose network namespace it joins. A job with canaries
	// has the networks of both versions.
	Networks []string `json:"networks,omitempty"`
	Host     bool     `json:"host,omitempty"`     // the tasks use the host network
	Internal bool     `json:"internal,omitempty"` // all of the job's networks are internal, so isolation blocks its outbound traffic
}

// Shared returns the networks that a and b have in common.
func (a Attachment) Shared(b Attachment) []string {
	return slices.DeleteFunc(slices.Clone(a.Networks), func(name string) bool { return !slices.Contains(b.Networks, name) })
}

// Reaches reports whether an isolated cluster lets tasks with the attachment a connect to a service with the attachment to.
func (a Attachment) Reaches(to Attachment) bool { return a.Host || len(a.Shared(to)) > 0 }

// Network is a named group of jobs that can reach each other. It exists as long as a job refers to it.
type Network struct {
	Name       string   `json:"name"`
	Jobs       []string `json:"jobs"`                  // the jobs on the network, sorted
	InternalBy string   `json:"internal_by,omitempty"` // a job that marks the network as internal; omitted if it is not internal
}

// NetworkList lists the networks of a cluster.
type NetworkList struct {
	Isolated bool                  `json:"isolated"` // network isolation is enabled; otherwise every task can reach every service
	Networks []Network             `json:"networks"` // sorted by name
	Jobs     map[string]Attachment `json:"jobs"`     // each job's networks, keyed by job name
	// Chosen is set if an operator has isolated or opened the cluster. Otherwise the cluster has a default.
	Chosen bool `json:"chosen,omitempty"`
	// Limited is set for a new cluster that is open only because its first node cannot filter traffic. Until an operator chooses, it
	// refuses a second project, and a job that has only internal networks.
	Limited bool `json:"limited,omitempty"`
}

// Denial counts the connection attempts from one job to another job that shares no network with it. The attempts are blocked if network
// isolation is enabled, and allowed otherwise.
type Denial struct {
	From  string    `json:"from"`  // the client job
	To    string    `json:"to"`    // the destination job
	Count int64     `json:"count"` // the number of connections, UDP sessions and DNS queries
	Last  time.Time `json:"last"`
}

// IsolationReport describes the traffic that network isolation blocks, or would block if it were enabled.
type IsolationReport struct {
	Isolated bool     `json:"isolated"`
	Denials  []Denial `json:"denials"`  // collected from all responding nodes, sorted by client and destination
	Internal []string `json:"internal"` // the jobs that have only internal networks, sorted
	Watched  Duration `json:"watched"`  // how long all responding nodes have been counting denials
	// Obstacles contains a message for each node that cannot enforce isolation or does not respond. Isolation can be enabled only if the
	// list is empty.
	Obstacles []string `json:"obstacles"`
}

// Isolation is the cluster's network isolation setting.
type Isolation struct {
	Isolated *bool `json:"isolated"` // whether isolation is enabled; required, so that an empty request cannot disable it
}

// Validate returns an Invalid error if Isolated is not set.
func (i Isolation) Validate() error {
	if i.Isolated == nil {
		return Errorf(Invalid, "the field isolated is required").WithHint(`send {"isolated":true} or {"isolated":false}`)
	}
	return nil
}
