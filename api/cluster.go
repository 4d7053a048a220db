package api

import (
	"cmp"
	"context"
	"time"
)

// Membership is the part of [Service] that is about the cluster as a whole, its members, and what single nodes have and see.
type Membership interface {
	// Cluster describes the cluster as this node sees it.
	Cluster(ctx context.Context) (Cluster, error)
	// JoinCluster makes this node a member of the cluster that the token belongs to, and returns
	// when the node is ready. If the node is a member already, it connects to the given peers.
	// A node that is alone and never had a job leaves its own cluster for that, and returns to
	// it if it cannot join the other. On any other node, JoinCluster fails with OtherCluster and
	// changes nothing.
	JoinCluster(ctx context.Context, j Joining) (Joined, error)
	// Rotate gives the cluster another secret, and the nodes that r names do not get it: from then on they reach
	// no other one. All members that stay store it first, or nothing changes. When Rotate returns, they
	// begin to use it, and answer again after some seconds. Tasks go on. Rotate fails with NotSupported
	// if a member runs a release that cannot do this, and with Stale if there is a member that r does not name.
	Rotate(ctx context.Context, r Rotation) (Rotated, error)
	// Usage says how much of their CPUs and memory the machines of all live nodes use now, sorted by name. Nodes that do
	// not answer within half a second are missing, and so are those that run an older orch.
	Usage(ctx context.Context) ([]Usage, error)
	// NodeContainers lists the containers and processes of this cluster that the drivers of one
	// node have now, including those that have exited. It sorts them by driver and id.
	NodeContainers(ctx context.Context, node string) ([]Container, error)
	// NodeCompose lists the containers of docker compose on one node that run, or that start again with
	// its container engine, by name. It fails with NotSupported if the node runs an older orch.
	NodeCompose(ctx context.Context, node string) ([]ComposeContainer, error)
	// NodeDigest returns the digest of one node's table. Nodes with the same digest have the
	// same table.
	NodeDigest(ctx context.Context, node string) (Digest, error)
	// NodeView lists the nodes as one of them sees them. It is Nodes, answered by that node.
	NodeView(ctx context.Context, node string) ([]Node, error)
	// NodeAsides lists the jobs that one node has set aside (see [Aside]) and that nobody has
	// restored, oldest first.
	NodeAsides(ctx context.Context, node string) ([]Aside, error)
	// Restore creates a job again that a node has set aside, with the same specification. If the
	// job was stopped, the new one is stopped too. Restore fails with JobExists if there is a job
	// of that name, and with JobNotFound if the node has not set aside the job that r names.
	Restore(ctx context.Context, node string, r Restoring, o WriteOptions) (Written, error)
}

// Cluster describes a cluster as one of its nodes sees it.
type Cluster struct {
	ID       string         `json:"id"` // identifies the cluster; not a secret
	Nodes    NodeCount      `json:"nodes"`
	Jobs     int            `json:"jobs"`     // how many jobs are not removed
	Ready    bool           `json:"ready"`    // the node that answers takes requests
	Isolated bool           `json:"isolated"` // the node that answers knows other nodes and sees none of them
	Synced   bool           `json:"synced"`   // the node that answers has compared its table with another node's since it started
	Profile  string         `json:"profile"`  // the timing of gossip: "lan" or "fast"
	Versions map[string]int `json:"versions"` // for each version of orch, how many live nodes run it
	Alarms   []Alarm        `json:"alarms"`   // what needs somebody's attention
	// CA is the certificate, as PEM, with which clients check the API of the nodes. It is not a secret.
	CA string `json:"ca,omitempty"`
}

// NodeCount counts nodes.
type NodeCount struct {
	Known int `json:"known"` // how many members have not left
	Alive int `json:"alive"` // how many are alive, the node that answers included
}

// Alarm is a problem of the node that answers, which will not soon go away by itself.
type Alarm struct {
	// Code is for programs. It is "not_ready", "isolated", "clock_off", "driver" (a driver cannot
	// be used), "table_full", "set_aside" (the node has set aside jobs), "versions" (the version of
	// another node is too old or too new to work with this one), "other_secret" (the cluster has got
	// another secret, which this node does not have), "clone" (a second agent runs with the key of a
	// node, as on a cloned machine), "table_lost" (the table of a node was damaged or lost, and no
	// other member has given it back), "disk_full" (a node takes no new tasks until its disk has room),
	// "docker_snap" (a node has Docker from snap, in which tasks do not start),
	// or "unreadable" (a newer version has written a job that this node cannot read,
	// so the node leaves the job and its tasks alone).
	Code   string `json:"code"`
	Detail string `json:"detail"` // for people
}

// The codes of alarms that wait for a person.
const (
	AlarmClone     = "clone"
	AlarmTableLost = "table_lost"
	AlarmDiskFull  = "disk_full"
	AlarmSnap      = "docker_snap"
)

// Joining is what a node needs to join a cluster.
type Joining struct {
	Token   string   `json:"token,omitempty"` // the join token of the cluster; a member needs none to find its own cluster again
	Peers   []string `json:"peers"`           // addresses of members, HOST or HOST:PORT, with the port for gossip
	Timeout Duration `json:"timeout"`         // how long to try, at most 5m; 10s if it is 0
}

// Limits of a Joining. JoinTimeout is the default of its Timeout.
const (
	MaxJoinPeers   = 16
	JoinTimeout    = 10 * time.Second
	MaxJoinTimeout = 5 * time.Minute
)

// Validate returns an Invalid error with all that is wrong with j, or nil. It does not check whether the
// token can be read.
func (j Joining) Validate() error {
	var bad fieldErrors
	if len(j.Peers) == 0 || len(j.Peers) > MaxJoinPeers {
		bad.add("peers", "must have 1 to %d addresses", MaxJoinPeers)
	}
	if t := time.Duration(j.Timeout); t < 0 || t > MaxJoinTimeout {
		bad.add("timeout", "must be from 0 to %s", MaxJoinTimeout)
	}
	return bad.invalid("the request to join is not valid")
}

// Within returns how long the node tries to join: Timeout, or [JoinTimeout] if that is 0.
func (j Joining) Within() time.Duration { return cmp.Or(time.Duration(j.Timeout), JoinTimeout) }

// Joined is the answer to a request to join a cluster.
type Joined struct {
	Already bool    `json:"already"` // the node was a member before
	Cluster Cluster `json:"cluster"`
	Note    string  `json:"note,omitempty"` // what the user should know, such as that the others cannot dial this node
}

// Container is one attempt at a task as the driver of its node reports it: a container or a
// process.
type Container struct {
	ID          string     `json:"id"` // given by the driver
	Driver      string     `json:"driver"`
	Node        NodeID     `json:"node"`
	Attempt     string     `json:"attempt"` // "web.3@2"
	Job         string     `json:"job"`
	Life        int64      `json:"life"`
	Index       int        `json:"index"`
	Epoch       uint64     `json:"epoch"`
	Hash        string     `json:"template_hash"`
	Boot        string     `json:"boot"`  // identifies the run of the agent that started it
	State       string     `json:"state"` // created, running or exited
	PID         int        `json:"pid"`   // 0 if the driver does not tell it
	Resources   Resources  `json:"resources"`
	Ports       []Port     `json:"ports"`
	StopTimeout Duration   `json:"stop_timeout"` // how long it has to end after it is asked to, before it is killed
	StartedAt   *time.Time `json:"started_at"`
	FinishedAt  *time.Time `json:"finished_at"`
	ExitCode    *int       `json:"exit_code"`
	Reason      string     `json:"reason"`
}

// Digest identifies the content of a node's table of jobs and tasks.
type Digest struct {
	Node    NodeID `json:"node"`
	Name    string `json:"name"`
	Digest  string `json:"digest"`
	Records int    `json:"records"` // how many records the table has, including those of removed jobs
}

// Rotation asks for another secret of the cluster, which some members do not get.
type Rotation struct {
	// Without names the nodes to put out, by id, short id or name. They cannot reach the others any more, and can
	// no longer use the API.
	Without []string `json:"without,omitempty"`
	// Stay lists the members that a person knows. If there is another one that is not in Without, nothing
	// changes: whoever took a machine may have added it. Without a list, all others stay.
	Stay []NodeID `json:"stay,omitempty"`
	// Revoke names the tokens for the API that stop working.
	Revoke []string `json:"revoke,omitempty"`
	// Keep lists the tokens that a person knows, and that go on working. If there is another one that is not in
	// Revoke, nothing changes. If it is null, all others go on.
	Keep []string `json:"keep,omitzero"`
}

// Rotated says who uses the new secret.
type Rotated struct {
	Stay []NodeID `json:"stay"`
	Away []NodeID `json:"away"` // members that were not alive: each needs the new join token
	Out  []NodeID `json:"out"`
}

// Validate returns an Invalid error if r names too many nodes.
func (r Rotation) Validate() error {
	var bad fieldErrors
	for field, count := range map[string]int{"without": len(r.Without), "stay": len(r.Stay), "revoke": len(r.Revoke), "keep": len(r.Keep)} {
		bad.atMost(field, count, maxRotated)
	}
	return bad.invalid("the request to rotate the cluster secret is not valid")
}

const maxRotated = 10_000
