package api

import (
	"cmp"
	"slices"
	"time"
)

// Cluster describes a cluster as one of its nodes sees it.
type Cluster struct {
	ID       string         `json:"id"` // identifies the cluster; not a secret
	Nodes    NodeCount      `json:"nodes"`
	Jobs     int            `json:"jobs"`     // the number of jobs, excluding removed jobs
	Ready    bool           `json:"ready"`    // the responding node accepts requests
	Isolated bool           `json:"isolated"` // the responding node knows of other nodes but cannot reach any of them
	Synced   bool           `json:"synced"`   // the responding node has synchronized with another node since it started
	Profile  string         `json:"profile"`  // the gossip timing profile: "lan" or "fast"
	Versions map[string]int `json:"versions"` // the number of live nodes that run each version of orch
	Alarms   []Alarm        `json:"alarms"`   // problems that need an operator's attention
	// CA is the PEM-encoded certificate that clients use to verify the nodes' API. It is not a secret.
	CA string `json:"ca,omitempty"`
}

// NodeCount counts nodes.
type NodeCount struct {
	Known int `json:"known"` // the number of members that have not left the cluster
	Alive int `json:"alive"` // the number of live nodes, including the responding node
}

// Alarm is a persistent problem reported by the responding node.
type Alarm struct {
	// Code is the machine-readable type of the alarm: "not_ready", "isolated", "clock_off", "driver" (a driver is unavailable),
	// "table_full", "set_aside" (the node has set aside jobs), "versions" (another node's version is too old or too new to work with this
	// node), "other_secret" (the cluster secret has changed, and this node does not have the new one), "clone" (two agents use the same
	// node key, as on a cloned host), "table_lost" (a node's cluster state was corrupted or lost, and no other node has restored it),
	// "disk_full" (a node accepts no new tasks until disk space is freed), "docker_snap" (a node uses the snap package of Docker, which
	// cannot start tasks), "removed" (this node was removed from the cluster, and stays out until orch join is run on it), or "unreadable"
	// (this node cannot read a job written by a newer version, so it does not touch the job or its tasks).
	Code   string `json:"code"`
	Detail string `json:"detail"` // a human-readable description
}

// Codes of the alarms that require operator action.
const (
	AlarmClone     = "clone"
	AlarmTableLost = "table_lost"
	AlarmDiskFull  = "disk_full"
	AlarmSnap      = "docker_snap"
	AlarmRemoved   = "removed"
)

// HasAlarm reports whether the node has an alarm with the code.
func (n Node) HasAlarm(code string) bool {
	return slices.ContainsFunc(n.Alarms, func(a Alarm) bool { return a.Code == code })
}

// Joining is a request to join a cluster.
type Joining struct {
	Token   string   `json:"token,omitempty"` // the cluster's join token; not required when a member reconnects to its own cluster
	Peers   []string `json:"peers"`           // the gossip addresses of existing members, as HOST or HOST:PORT
	Timeout Duration `json:"timeout"`         // how long to keep trying, at most 5m; 0 means 10s
}

// Limits of a [Joining]. JoinTimeout is the default for Joining.Timeout.
const (
	MaxJoinPeers   = 16
	JoinTimeout    = 10 * time.Second
	MaxJoinTimeout = 5 * time.Minute
)

// Validate returns an Invalid error that lists all invalid fields of j, or nil. It does not check the token's format.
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

// Joined is the response to a request to join a cluster.
type Joined struct {
	Already bool    `json:"already"` // the node was already a member
	Cluster Cluster `json:"cluster"`
	Note    string  `json:"note,omitempty"` // a notice for the user, for example that other nodes cannot connect to this node
}

// Container is the container or process of one task attempt, as reported by the node's driver.
type Container struct {
	ID          string     `json:"id"` // the ID assigned by the driver
	Driver      string     `json:"driver"`
	Node        NodeID     `json:"node"`
	Attempt     string     `json:"attempt"` // the attempt ID, such as "web.3@2"
	Job         string     `json:"job"`
	Life        int64      `json:"life"`
	Index       int        `json:"index"`
	Epoch       uint64     `json:"epoch"`
	Hash        string     `json:"template_hash"`
	Boot        string     `json:"boot"`  // identifies the agent run that started the container
	State       string     `json:"state"` // created, running or exited
	PID         int        `json:"pid"`   // the process ID; 0 if the driver does not report it
	Resources   Resources  `json:"resources"`
	Ports       []Port     `json:"ports"`
	StopTimeout Duration   `json:"stop_timeout"` // how long the container has to stop gracefully before it is killed
	StartedAt   *time.Time `json:"started_at"`
	FinishedAt  *time.Time `json:"finished_at"`
	ExitCode    *int       `json:"exit_code"`
	Reason      string     `json:"reason"`

	Finishing bool `json:"finishing,omitempty"` // this old instance no longer serves its task, and is finishing its work
	Stopping  bool `json:"stopping,omitempty"`  // the finishing instance has been told to stop; until then, it waits for its open requests
}

// Digest is a hash of one node's copy of the cluster state, which holds the jobs and tasks.
type Digest struct {
	Node    NodeID `json:"node"`
	Name    string `json:"name"`
	Digest  string `json:"digest"`
	Records int    `json:"records"` // the number of records in the cluster state, including records of removed jobs
}

// Rotation is a request to replace the cluster secret, optionally excluding some nodes.
type Rotation struct {
	// Without lists the nodes to exclude, by ID, short ID or name. They lose access to the other nodes and to the API.
	Without []string `json:"without,omitempty"`
	// Stay lists the nodes that are expected to remain. If a member is in neither Stay nor Without, the request is rejected, because an
	// attacker with a compromised host may have added that member. If Stay is empty, all nodes that are not in Without remain.
	Stay []NodeID `json:"stay,omitempty"`
	// Revoke lists the names of the API tokens to revoke.
	Revoke []string `json:"revoke,omitempty"`
	// Keep lists the API tokens that are expected to remain valid. If a token is in neither Keep nor Revoke, the request is rejected. If
	// Keep is null, all tokens that are not in Revoke remain valid.
	Keep []string `json:"keep,omitzero"`
}

// Rotated is the result of a rotation. It lists which nodes use the new cluster secret.
type Rotated struct {
	Stay []NodeID `json:"stay"`
	Away []NodeID `json:"away"` // nodes that were down; each needs the new join token
	Out  []NodeID `json:"out"`
}

// Validate returns an Invalid error if r lists too many nodes or tokens.
func (r Rotation) Validate() error {
	var bad fieldErrors
	for field, count := range map[string]int{"without": len(r.Without), "stay": len(r.Stay), "revoke": len(r.Revoke), "keep": len(r.Keep)} {
		bad.atMost(field, count, maxRotated)
	}
	return bad.invalid("the request to rotate the cluster secret is not valid")
}

const maxRotated = 10_000
