package api

import (
	"cmp"
	"fmt"
	"time"
)

// Sheet is the record of one auction: which nodes were asked to bid, what each answered and
// why, and which node got which task. The node that held the auction keeps the records of its
// last 1,000 auctions in memory.
type Sheet struct {
	ID             string     `json:"id"`
	Job            string     `json:"job"`
	Life           int64      `json:"life"`
	Slots          []int      `json:"slots"`      // the indexes of the tasks to place
	Reason         string     `json:"reason"`     // why the tasks had to be placed
	Auctioneer     NodeID     `json:"auctioneer"` // the node that held the auction
	AuctioneerName string     `json:"auctioneer_name"`
	StartedAt      time.Time  `json:"started_at"`
	Known          int        `json:"known"` // how many nodes the auctioneer knew
	Bids           []SheetBid `json:"bids"`  // the answers of the nodes that were asked, best first and refusals last
	NotAsked       []NotAsked `json:"not_asked"`
	Awards         []SheetRow `json:"awards"`
	CallMS         float64    `json:"call_ms"`  // time until the last bid, or until the deadline for bids
	AwardMS        float64    `json:"award_ms"` // time from then until all nodes had answered their awards
	TotalMS        float64    `json:"total_ms"`
}

// SheetBid is what one node answered when it was asked to bid.
type SheetBid struct {
	Node     NodeID `json:"node"`
	NodeName string `json:"node_name"`
	// Scores say how well the node suits the first task that it would get, the second, and so on: from 0 to 1, and lower with each.
	// They are empty if it refused.
	Scores    []float64 `json:"scores"`
	Terms     []Term    `json:"terms"` // the first score is the weighted mean of these
	Free      Resources `json:"free"`  // what the node had free before the auction
	HasImage  bool      `json:"has_image"`
	StopFirst bool      `json:"stop_first"` // the node runs the old task, and would stop it first
	Refusal   *Refusal  `json:"refusal"`    // why the node takes no task, or no more of them
	TookMS    float64   `json:"took_ms"`
	// Overfills is set if the first task fits the node's reservations, but not beside the memory in use there. Such a bid loses to
	// the others, whatever its score.
	Overfills bool `json:"overfills,omitempty"`
	// LaterTerms has the values of Terms for the second score, the third, and so on.
	LaterTerms [][]float64 `json:"later_terms,omitempty"`
	// Preemptions are the node's first offers to take further tasks by stopping others.
	Preemptions []SheetPreemption `json:"preemptions,omitempty"`
}

// SheetPreemption is a node's offer to take a task by stopping tasks of a lower priority.
type SheetPreemption struct {
	Score    float64 `json:"score"`
	Terms    []Term  `json:"terms,omitempty"` // the score is their weighted mean
	Stops    string  `json:"stops,omitempty"` // the names of the tasks, for people; empty if only tasks that are stopping anyway
	Priority int     `json:"priority"`        // the highest priority of these tasks
}

// Term is one part of a score, from 0 to 1. Higher is better.
type Term struct {
	Name   string  `json:"name"`
	Value  float64 `json:"value"`
	Weight float64 `json:"weight"`
	Note   string  `json:"note,omitempty"`
}

// Refusal says why a node does not take a task, and whether it may do so later.
type Refusal struct {
	Code   string   `json:"code"`   // such as "no_room", "no_driver", "port_taken", "excluded"
	Reason string   `json:"reason"` // for people
	Retry  string   `json:"retry"`  // "never", "capacity" (when the node has more room) or "after"
	After  Duration `json:"after"`  // with "after": how long to wait
}

// NotAsked is a node that was not asked to bid.
type NotAsked struct {
	Node     NodeID    `json:"node"`
	NodeName string    `json:"node_name"`
	Reason   string    `json:"reason"`
	Code     string    `json:"code"`     // "no_room" if the task would not fit even if the node were empty; otherwise empty
	Free     Resources `json:"free"`     // as the node last told the others
	Capacity Resources `json:"capacity"` // as the node last told the others
}

// SheetRow says which node was to get a task, and whether it accepted.
type SheetRow struct {
	Slot          int     `json:"slot"`
	Epoch         uint64  `json:"epoch"`
	Node          NodeID  `json:"node"`
	NodeName      string  `json:"node_name"`
	Score         float64 `json:"score"`
	RunnerUp      NodeID  `json:"runner_up"` // the node that would have got the task otherwise; empty if there was none
	RunnerUpName  string  `json:"runner_up_name"`
	RunnerUpScore float64 `json:"runner_up_score"`
	Outcome       string  `json:"outcome"` // "accepted", "refused", or "silent" if the node did not answer
	Reason        string  `json:"reason"`
	TookMS        float64 `json:"took_ms"`
	// Outranked says why the runner-up has lost whatever its score, such as "which is short of memory". It is empty if scores or zones
	// have decided.
	Outranked string `json:"outranked,omitempty"`
	// Preempts is set if no node had capacity for the task, so that offers to stop other tasks have decided.
	Preempts bool `json:"preempts,omitempty"`
}

// Win returns the score of the node, and the node that came second: "0.871 before vps1 0.693".
func (r SheetRow) Win() string {
	second := cmp.Or(r.RunnerUpName, r.RunnerUp.Short())
	switch {
	case r.RunnerUp == "":
		return fmt.Sprintf("%.3f", r.Score)
	case r.Outranked != "":
		return fmt.Sprintf("%.3f vs %s %.3f, %s", r.Score, second, r.RunnerUpScore, r.Outranked)
	case r.RunnerUpScore > r.Score: // the job says over which label its tasks are spread
		return fmt.Sprintf("%.3f vs %s %.3f, whose zone has more tasks of the job", r.Score, second, r.RunnerUpScore)
	}
	return fmt.Sprintf("%.3f vs %s %.3f", r.Score, second, r.RunnerUpScore)
}

// Attempt is one attempt at a task, as far as the node that answers remembers it.
type Attempt struct {
	Attempt  string     `json:"attempt"` // "web.3@2"
	Epoch    uint64     `json:"epoch"`
	Node     NodeID     `json:"node"`
	NodeName string     `json:"node_name"`
	From     time.Time  `json:"from"`    // when the node accepted it
	Until    *time.Time `json:"until"`   // null if it has not ended
	Ended    string     `json:"ended"`   // "lost", "moved", "failed", "stopped" or "complete"; empty if it has not ended
	Because  string     `json:"because"` // why the task was placed then
	Reason   string     `json:"reason"`  // why it ended
	Auction  string     `json:"auction"` // id of the auction that placed it
}

// Explanation says why the tasks of a job, or one of them, are where they are, or why they have
// no node.
type Explanation struct {
	Job      Job            `json:"job"`
	Tasks    []TaskStory    `json:"tasks"`             // by index; if there are too many, pending tasks come first and the rest is left out
	Omitted  int            `json:"omitted"`           // how many tasks are left out
	Refusals []RefusalGroup `json:"refusals"`          // why nodes did not take the pending tasks
	Service  *NamedService  `json:"service,omitempty"` // how others reach the job; missing if it is no service
	// Internal has the networks of the job if an isolated cluster gives it no egress.
	Internal []Network `json:"internal,omitempty"`
	// Denials are the services that an isolated cluster has refused to the job, and with which it still shares no network.
	Denials []Denial `json:"denials,omitempty"`
}

// TaskStory says how a task came to be where it is.
type TaskStory struct {
	Task    Task   `json:"task"`
	Because string `json:"because"` // why there was an auction for it
	// Award says how the node of the task won the auction. It is null if no node has the task, or if the record of the auction is
	// gone.
	Award   *SheetRow `json:"award"`
	History []Attempt `json:"history"` // the attempts that the node that answers remembers, oldest first
}

// RefusalGroup is one reason why nodes do not take pending tasks, with all tasks and nodes that
// it applies to.
type RefusalGroup struct {
	Slots  []int    `json:"slots"` // the indexes of the tasks
	Asked  bool     `json:"asked"` // the nodes were asked and refused; false if they were not even asked
	Code   string   `json:"code"`  // as in a Refusal
	Reason string   `json:"reason"`
	Retry  string   `json:"retry"` // as in a Refusal
	After  Duration `json:"after"`
	Nodes  []string `json:"nodes"` // their names
}
