package rpc

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/status"
)

// The questions for logs. Nodes of the second release do not know the one for lines with a text, and say
// so: they would answer the other one with all lines.
const (
	Logs = "logs"
	Grep = "grep logs"
)

// Verify asks a node to read its copy of the one volume in Names against the checksums. With On, it has the copy repaired too.
// That can take hours, in which it keeps saying how far it is.
const Verify = "verify copy"

// ClosedPorts asks a node which of the ingress ports in Names it cannot open. They are written as ":80" or "127.0.0.1:80".
const ClosedPorts = "closed ports"

// Question is what one node asks another.
type Question struct {
	Op   string         `json:"op"`
	Job  string         `json:"job,omitempty"`
	Life int64          `json:"life,omitempty"`
	Slot int            `json:"slot,omitempty"`
	ID   string         `json:"id,omitempty"` // of an auction
	Logs api.LogOptions `json:"logs,omitzero"`
	// Epoch selects an attempt.
	Epoch uint64 `json:"epoch,omitempty"`
	// Owner is the node to pass a release on to, or "" if the asked node is the owner.
	Owner api.NodeID `json:"owner,omitempty"`
	// Stamp is the asking node's version of the job.
	Stamp gossip.Stamp `json:"stamp,omitzero"`
	// For is how long the others should wait for a node that says goodbye.
	For time.Duration `json:"for,omitempty"`
	// On says whether a drain begins or ends.
	On bool `json:"on,omitempty"`
	// Draining says how the asked node should drain.
	Draining api.Draining `json:"draining,omitzero"`
	// Labels says which labels of the asked node change.
	Labels api.LabelChange `json:"labels,omitempty"`
	// Restoring names the job that the asked node should restore. Options are those of the write.
	Restoring *api.Restoring   `json:"restoring,omitempty"`
	Options   api.WriteOptions `json:"options,omitzero"`
	// Names are those of volumes.
	Names []string `json:"names,omitempty"`
	// Volume is what the asked node should make. If there are Names, it gets what the copy of that volume had At a moment.
	Volume *api.Volume `json:"volume,omitempty"`
	At     time.Time   `json:"at,omitzero"`
	// Project is the one that a new Volume notes.
	Project string `json:"project,omitempty"`
	// Damaged says that the asked node should use its copies of volumes even if they are damaged.
	Damaged bool `json:"damaged,omitempty"`
	// Event has happened to a volume of the asking node, and no record shows it.
	Event *api.Event `json:"event,omitempty"`
	// Pleas say which volumes the asked node should promise.
	Pleas []effect.LeaseRequest `json:"pleas,omitempty"`
	// Boot is the id of the asking node's run.
	Boot string `json:"boot,omitempty"`
	// By is the name of the token with which a user asks for a change.
	By string `json:"by,omitempty"`
	// Secret is the join token of a secret that the cluster is about to get.
	Secret string `json:"secret,omitempty"`
	// Work is how long the asked node may take to find the first answer, beside the way there.
	Work time.Duration `json:"-"`
}

// patience is how long the first answer may take.
func (q Question) patience() time.Duration {
	if q.lasts() {
		return followWait
	}
	return q.Work + Wait
}

// lasts reports whether the answers to q go on for so long that the node will be busy at times.
func (q Question) lasts() bool { return q.Logs.Follow || q.Op == Verify }

// Answer is one frame back.
type Answer struct {
	Error   *api.Error             `json:"error,omitempty"`
	Last    bool                   `json:"last,omitempty"`
	Line    *api.LogLine           `json:"line,omitempty"`
	Sheet   *api.Sheet             `json:"sheet,omitempty"`
	Pending map[int]status.Pending `json:"pending,omitempty"`
	On      bool                   `json:"on,omitempty"`
	Time    int64                  `json:"time,omitempty"` // unix ms
	Held    []api.Container        `json:"held,omitempty"`
	Compose []api.ComposeContainer `json:"compose,omitempty"`
	Volumes []api.VolumeCopy       `json:"volumes,omitempty"`
	Digest  *api.Digest            `json:"digest,omitempty"`
	Usage   *api.Usage             `json:"usage,omitempty"`
	Names   []string               `json:"names,omitempty"` // of the volumes that the node promises
	Nodes   []api.Node             `json:"nodes,omitempty"` // as the node that answers sees them

	// These are of core.Copied, see CopiedAnswer.
	Damaged bool `json:"damaged,omitempty"`
	Taking  bool `json:"taking,omitempty"`

	Auctions []HeldAuction `json:"auctions,omitempty"`
	Task     *api.Task     `json:"task,omitempty"`
	Asides   []api.Aside   `json:"asides,omitempty"`
	Written  *api.Written  `json:"written,omitempty"`

	Labels map[string]string `json:"labels,omitempty"` // of the node that answers

	Closed []api.ClosedPort `json:"closed,omitempty"`

	Verified *api.Verification `json:"verified,omitempty"`
	Fault    string            `json:"fault,omitempty"` // why the copy on the node that asks is not up to date
}

// CopiedAnswer returns the answer to the question how good the copies of volumes on a node are.
func CopiedAnswer(c effect.ReplicaState) Answer {
	a := Answer{On: c.Room, Damaged: c.Damaged, Taking: c.Taking}
	if !c.Moment.IsZero() {
		a.Time = c.Moment.UnixMilli()
	}
	return a
}

// Copied returns what CopiedAnswer was told.
func (a Answer) Copied() effect.ReplicaState {
	c := effect.ReplicaState{Room: a.On, Damaged: a.Damaged, Taking: a.Taking}
	if a.Time != 0 {
		c.Moment = time.UnixMilli(a.Time)
	}
	return c
}

// HeldAuction is an auction of a slot, and the node that has its sheet.
type HeldAuction struct {
	ID   string     `json:"id"`
	At   time.Time  `json:"at"`
	Node api.NodeID `json:"node"`
}
