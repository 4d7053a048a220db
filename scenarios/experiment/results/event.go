// Package results makes figures and reports of what an experiment has recorded.
//
// A run is a list of [Event]: what was done to the cluster, and what its nodes reported. [Replay] follows
// what runs where, and [Samples] computes the measures of a run from that. A [Result] is a whole experiment;
// it is a folder with files, and [Read] reads it again.
package results

import (
	"cmp"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// An Event is something that happened in a run. What begins with "lab." was done by the experiment, and the
// rest is what the nodes reported, under the names of orch events.
type Event struct {
	Run   int      `json:"run"` // from 1
	At    float64  `json:"at"`  // seconds since the cluster was ready
	What  string   `json:"what"`
	Nodes []string `json:"nodes,omitempty"`
	To    []string `json:"to,omitempty"` // of a cut: the nodes that get nothing from Nodes
	Job   string   `json:"job,omitempty"`
	Task  string   `json:"task,omitempty"`
	Epoch uint64   `json:"epoch,omitempty"`
	Tasks int      `json:"tasks,omitempty"` // how many tasks the job should have, or the count of LabSecond
	Text  string   `json:"text,omitempty"`

	JobType api.JobType `json:"job_type,omitempty"` // of a LabAsked that starts a job; "" is a service

	Clock   time.Time `json:"clock,omitzero"`    // of LabReady: the time from which At counts, to match the logs of tasks
	Slow    []string  `json:"slow,omitempty"`    // of LabReady: the nodes whose links were slow before they connected
	Adopted bool      `json:"adopted,omitempty"` // of task.running: the attempt took over an instance that was already running
	Bids    int       `json:"bids,omitempty"`    // of LabBids

	// The following are set for LabIdeal, in seconds.
	Waited    float64 `json:"waited,omitempty"`
	Responded float64 `json:"responded,omitempty"`

	// The following are set for LabRequests.
	Requests int     `json:"requests,omitempty"`
	Failed   int     `json:"failed,omitempty"`
	Slowest  float64 `json:"slowest,omitempty"` // seconds
}

// FrozenInstead is the text of a LabUnplug in a lab that could not drop packets.
const FrozenInstead = "frozen instead"

// These are the values of Event.What for things that the experiment does.
const (
	LabReady    = "lab.ready"   // the nodes are a cluster
	LabAsked    = "lab.asked"   // a job runs, or has another number of tasks
	LabUpdated  = "lab.updated" // a job has another version
	LabRemoved  = "lab.removed"
	LabKill     = "lab.kill"
	LabUnplug   = "lab.unplug"
	LabFreeze   = "lab.freeze"
	LabThaw     = "lab.thaw"
	LabRestart  = "lab.restart" // the agents end, and the tasks go on
	LabBoot     = "lab.boot"    // the agents are about to start; nodes that were down can run tasks from now on
	LabStarted  = "lab.started" // the agents run again
	LabCut      = "lab.cut"
	LabMend     = "lab.mend" // all cuts end
	LabSlow     = "lab.slow"
	LabFast     = "lab.fast"
	LabJoined   = "lab.joined"
	LabDrain    = "lab.drain"
	LabSecond   = "lab.second"   // Tasks second instances run, by the process table; counted from the first cut, freeze or return of a node
	LabRequests = "lab.requests" // sums up the requests that visitors sent in a quarter of a second; Text is the first error
	LabBids     = "lab.bids"     // the bids of a node since its last LabBids; Text says why they are unknown
	LabIdeal    = "lab.ideal"    // the times of Task in an ideal central queue; without a Task, Text says why there are none
	LabEnd      = "lab.end"      // the run ends
)

// IsFault reports whether the event is a fault, after which a cluster has something to repair.
func (e Event) IsFault() bool {
	return slices.Contains([]string{LabKill, LabUnplug, LabFreeze, LabRestart, LabCut}, e.What)
}

// reportsFault reports whether the event shows that the cluster has noticed a fault of its nodes.
func (e Event) reportsFault() bool {
	return slices.Contains([]string{"node.silent", "node.failed", "node.restarting", "node.isolated"}, e.What)
}

// touches reports whether a fault is about one of the nodes.
func (e Event) touches(nodes []string) bool {
	return slices.ContainsFunc(nodes, func(n string) bool { return slices.Contains(e.Nodes, n) || slices.Contains(e.To, n) })
}

// ends reports whether the event ends an earlier fault.
func (e Event) ends(fault Event) bool {
	return e.What == endOf[fault.What] && (len(e.Nodes) == 0 || e.touches(fault.Nodes))
}

// Sort sorts the events of a run by time.
func Sort(events []Event) {
	slices.SortStableFunc(events, func(a, b Event) int { return cmp.Compare(a.At, b.At) })
}
