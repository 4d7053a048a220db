package api

import (
	"maps"
	"slices"
	"time"
)

// NodeID identifies a node for ever. It is the libp2p peer ID, as text, of the key in the
// node's data directory. The address and the name of a node can change.
type NodeID string

// Short returns the short id, characters 9 to 16. The first eight are the same in all ids.
func (id NodeID) Short() string {
	if len(id) < 16 {
		return string(id)
	}
	return string(id[8:16])
}

// NodeStatus is the status of a node, as far as the node that answers knows.
type NodeStatus string

// The statuses of a node.
const (
	NodeStarting   NodeStatus = "starting" // has not compared its table with another node's yet
	NodeReady      NodeStatus = "ready"
	NodeRestarting NodeStatus = "restarting" // has announced that it restarts, or the relay through which it is reached has
	NodeDraining   NodeStatus = "draining"   // its tasks are moving to other nodes
	NodeDrained    NodeStatus = "drained"    // has no tasks and takes none
	NodeFailed     NodeStatus = "failed"     // does not answer
	NodeLeft       NodeStatus = "left"
)

// Node is a node of the cluster, as far as the node that answers knows.
type Node struct {
	ID         NodeID            `json:"id"`
	ShortID    string            `json:"short_id"`
	Name       string            `json:"name"` // several nodes may have the same name
	Status     NodeStatus        `json:"status"`
	Self       bool              `json:"self"`     // this is the node that answers
	Cordoned   bool              `json:"cordoned"` // takes no new tasks, and keeps the tasks that it has
	Address    string            `json:"address"`
	Undialable bool              `json:"undialable,omitempty"` // the node that answers does not reach it at Address, as behind NAT
	Via        string            `json:"via,omitempty"`        // the name of the member that relays between it and the node that answers
	RelayFor   []string          `json:"relay_for,omitempty"`  // the names of the members that reach others through it
	Version    string            `json:"version"`
	Commit     string            `json:"commit,omitempty"` // the first 7 digits of the commit that its program was built from, if it tells
	Labels     map[string]string `json:"labels"`
	Drivers    []string          `json:"drivers"`            // those that work
	Unusable   []string          `json:"unusable,omitempty"` // drivers that do not work any more; Reason says why
	Allow      []string          `json:"allow"`              // the values of --allow that it was started with, such as "privileged"
	Capacity   Resources         `json:"capacity"`
	Free       Resources         `json:"free"`           // up to date only if the node itself answers; others know what it last told them
	Disk       *Disk             `json:"disk,omitempty"` // missing if the node is not alive, or runs an older orch
	Tasks      int               `json:"tasks"`
	GPUs       int               `json:"gpus,omitempty"` // that containers can use; several can use the same one
	Arch       string            `json:"arch"`
	OS         string            `json:"os"`
	SeenAt     time.Time         `json:"seen_at"`
	Reachable  bool              `json:"reachable"`       // the node that answers has a connection to it
	Restarting Duration          `json:"restarting_left"` // how much longer the others wait for it to restart
	Reason     string            `json:"reason"`          // why it has failed, is not ready or cannot use a driver
	// Stays says, of a node that drains or leaves, why it cannot give away the data of jobs that have no task on it. It is missing while
	// some of these data are still on their way.
	Stays []string `json:"stays,omitempty"`
	// Leaves says, of a node that drains or leaves, which anonymous volumes do not follow their tasks, and why.
	Leaves []string `json:"leaves,omitempty"`
	// EmptySince is since when the node has taken tasks and had none, other than those of global and batch jobs. The node that answers
	// looks once a minute, and forgets it when it restarts.
	EmptySince time.Time `json:"empty_since,omitzero"`
	// OnlyRelayFor has the names of the members that can meet through this node only. Only the answer to a drain has it.
	OnlyRelayFor []string `json:"only_relay_for,omitempty"`
	// OldAgents is how many agents of the node have been replaced by a reload, and stay for their open connections.
	OldAgents int `json:"old_agents,omitempty"`
	// Silent says that the node's machine has not responded for a second. Status stays as it is until the node is declared dead.
	Silent bool `json:"silent,omitempty"`
	// Alarms say what a person has to decide about this node, with the steps: "clone", "table_lost", "disk_full" or "docker_snap".
	Alarms []Alarm `json:"alarms,omitempty"`
}

// Disk is the file system with the data directory of a node, as the node last told the others.
type Disk struct {
	Size Bytes `json:"size"`
	Free Bytes `json:"free"` // rounded down, by up to 3% or 1MiB
	Full bool  `json:"full"` // it has too little room or too few inodes, so the node takes no new tasks
}

// CheckRemovable returns the NodeAlive error with which [Service.RemoveNode] refuses n, or nil if n has failed or left.
func (n Node) CheckRemovable() error {
	if n.Status == NodeFailed || n.Status == NodeLeft {
		return nil
	}
	return Errorf(NodeAlive, "node %s is %s: only a failed node can be removed", n.Name, n.Status).
		WithHint("for a failed node with the same name, use its short ID; to list IDs, run: orch nodes")
}

// Draining says how long a node that drains waits for other nodes to take its tasks.
type Draining struct {
	// Timeout is how long to wait. Then the tasks that no other node has taken are stopped, and
	// stay pending until a node has room for them. 0 stops them at once. Without a timeout, the
	// node waits for as long as it takes.
	Timeout *Duration `json:"timeout,omitempty"`
}

// MaxDrainTimeout bounds Draining.Timeout.
const MaxDrainTimeout = 30 * 24 * time.Hour

// Validate returns an Invalid error if the timeout is out of range.
func (d Draining) Validate() error {
	if t := d.Timeout; t == nil || *t >= 0 && *t <= Duration(MaxDrainTimeout) {
		return nil
	}
	var bad fieldErrors
	bad.add("timeout", "must be from 0s to %s", MaxDrainTimeout)
	return bad.invalid("the request to drain is not valid")
}

// MaxGivenLabels is how many labels LabelNode can set on one node.
const MaxGivenLabels = 64

// LabelChange sets labels of a node, by key. A null removes the label that was set before.
type LabelChange map[string]*string

// Validate returns an Invalid error with all that is wrong with c, or nil.
func (c LabelChange) Validate() error {
	var bad fieldErrors
	for _, key := range slices.Sorted(maps.Keys(c)) {
		value := ""
		if c[key] != nil {
			value = *c[key]
		}
		if msg := checkLabel(key, value); msg != "" {
			bad.add(PointerToken(key), "%s", msg)
		}
	}
	if len(c) > MaxGivenLabels {
		return Errorf(Invalid, "the request sets %d labels; the limit is %d", len(c), MaxGivenLabels)
	}
	return bad.invalid("the labels are not valid")
}

// View says how much of the cluster the node that answers sees.
type View struct {
	Node     NodeID `json:"node"`
	Name     string `json:"name"`
	Alive    int    `json:"alive"`    // how many nodes are alive, this one included
	Known    int    `json:"known"`    // how many members have not left
	Synced   bool   `json:"synced"`   // has compared its table with another node's since it started
	Isolated bool   `json:"isolated"` // knows other nodes and sees none of them
}

// Usage is what all programs of a node's machine use, those of other owners included.
type Usage struct {
	Node NodeID    `json:"node"`
	Name string    `json:"name"`
	Used Resources `json:"used"` // of the CPUs, the mean since somebody last asked
	Has  Resources `json:"has"`  // of the machine, which may be more than the node offers to jobs
}

// ComposeContainer is a container of docker compose on a node. It runs, or the engine starts it again
// when the engine or the machine restarts.
type ComposeContainer struct {
	Name    string   `json:"name"`    // such as "shop-db-1"
	Project string   `json:"project"` // as docker compose calls it
	Service string   `json:"service"`
	Dir     string   `json:"dir"` // the directory of the project on that machine, or ""
	Image   string   `json:"image"`
	Running bool     `json:"running"`
	Volumes []Volume `json:"volumes"` // what it mounts; links in the paths of directories are followed
}

// Aside is a job that a node has set aside. A node does that when it comes back after a long
// absence with jobs that the others do not know, since these may have been removed meanwhile.
// The job is kept in a file, and can be restored if it is still needed.
type Aside struct {
	Job      string    `json:"job"` // empty if the file cannot be read
	Life     int64     `json:"life"`
	Node     NodeID    `json:"node"` // the node that set it aside
	NodeName string    `json:"node_name"`
	Time     time.Time `json:"time"`     // when it was set aside
	Reason   string    `json:"reason"`   // why it was set aside, or why the file cannot be read
	Spec     *Job      `json:"spec"`     // the job as it was
	Stopped  bool      `json:"stopped"`  // the job was stopped
	Complete int       `json:"complete"` // how many tasks were complete; they run again if the job is restored
	Taken    bool      `json:"taken"`    // there is a job of that name now, so this one cannot be restored
	File     string    `json:"file"`     // the name of the file with the job; it may have other jobs too
	Path     string    `json:"path"`     // the path of the file on the node
}

// Restoring says which job to restore that a node has set aside.
type Restoring struct {
	Job  string `json:"job"`
	File string `json:"file"` // which file to take the job from, if several have it; empty for the one with its latest version
}

// Validate returns an Invalid error unless r names a job.
func (r Restoring) Validate() error {
	var bad fieldErrors
	if !ValidJobName(r.Job) {
		bad.add("job", "a valid job name is required")
	}
	return bad.invalid("the request to restore a job is not valid")
}
