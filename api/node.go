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
	NodeRestarting NodeStatus = "restarting" // has announced that it restarts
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
	Version    string            `json:"version"`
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
	Reachable  bool              `json:"reachable"`        // the node that answers has a connection to it
	Restarting Duration          `json:"restarting_left"`  // how much longer the others wait for it to restart
	Reason     string            `json:"reason"`           // why it has failed, is not ready or cannot use a driver
	Alarms     []Alarm           `json:"alarms,omitempty"` // what a person has to decide about this node: "clone", "table_lost", "disk_full" or "docker_snap", with the steps
}

// Disk is the file system with the data directory of a node, as the node last told the others.
type Disk struct {
	Size Bytes `json:"size"`
	Free Bytes `json:"free"` // rounded down, by up to 3% or 1MiB
	Full bool  `json:"full"` // it has too little room or too few inodes, so the node takes no new tasks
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
	var bad faults
	bad.add("timeout", "must be from 0s to %s", MaxDrainTimeout)
	return bad.invalid("the request to drain is not valid")
}

// MaxGivenLabels is how many labels LabelNode can set on one node.
const MaxGivenLabels = 64

// LabelChange sets labels of a node, by key. A null removes the label that was set before.
type LabelChange map[string]*string

// Validate returns an Invalid error with all faults of c, or nil.
func (c LabelChange) Validate() error {
	var bad faults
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
		return Errorf(Invalid, "the request sets %d labels; at most %d are possible", len(c), MaxGivenLabels)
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
