package api

import (
	"maps"
	"slices"
	"time"
)

// NodeID is the permanent identifier of a node, whose address and name can change. It is the text form of the libp2p peer ID of the key in
// the node's data directory.
type NodeID string

// Short returns the short id, characters 9 to 16. The first eight are the same in all ids.
func (id NodeID) Short() string {
	if len(id) < 16 {
		return string(id)
	}
	return string(id[8:16])
}

// NodeStatus is the status of a node, as seen by the responding node.
type NodeStatus string

// The statuses of a node.
const (
	NodeStarting   NodeStatus = "starting" // has not synced the cluster state with another node yet
	NodeReady      NodeStatus = "ready"
	NodeRestarting NodeStatus = "restarting" // the node or its relay has announced a restart
	NodeDraining   NodeStatus = "draining"   // its tasks are moving to other nodes
	NodeDrained    NodeStatus = "drained"    // runs no tasks and accepts none
	NodeFailed     NodeStatus = "failed"     // is not responding
	NodeLeft       NodeStatus = "left"
)

// Word returns the status as text for people. A failed node is called unreachable, as in alerts, because it may only be cut off.
func (s NodeStatus) Word() string {
	if s == NodeFailed {
		return "unreachable"
	}
	return string(s)
}

// Node is a cluster node, as seen by the responding node.
type Node struct {
	ID         NodeID            `json:"id"`
	ShortID    string            `json:"short_id"`
	Name       string            `json:"name"` // several nodes may have the same name
	Status     NodeStatus        `json:"status"`
	Self       bool              `json:"self"`     // whether this is the responding node
	Cordoned   bool              `json:"cordoned"` // whether the node refuses new tasks while keeping its current ones
	Address    string            `json:"address"`
	Undialable bool              `json:"undialable,omitempty"` // the responding node cannot dial Address, for example because of NAT
	Via        string            `json:"via,omitempty"`        // the name of the node that relays traffic to the responding node
	RelayFor   []string          `json:"relay_for,omitempty"`  // the names of the nodes that use this node as a relay
	Version    string            `json:"version"`
	Commit     string            `json:"commit,omitempty"` // the first 7 digits of the binary's git commit, if reported
	Labels     map[string]string `json:"labels"`
	Drivers    []string          `json:"drivers"`            // the working drivers
	Unusable   []string          `json:"unusable,omitempty"` // drivers that have stopped working; see Reason
	Allow      []string          `json:"allow"`              // the node's --allow values, such as "privileged"
	Capacity   Resources         `json:"capacity"`
	Free       Resources         `json:"free"`           // current for the responding node; as last reported for other nodes
	Disk       *Disk             `json:"disk,omitempty"` // omitted if the node is down
	Tasks      int               `json:"tasks"`
	GPUs       int               `json:"gpus,omitempty"` // the number of GPUs available to containers, which can share them
	Arch       string            `json:"arch"`
	OS         string            `json:"os"`
	SeenAt     time.Time         `json:"seen_at"`
	Reachable  bool              `json:"reachable"`       // whether the responding node is connected to this node
	Restarting Duration          `json:"restarting_left"` // how much longer other nodes will wait for this node to restart
	Reason     string            `json:"reason"`          // why the node has failed, is not ready or cannot use a driver
	// Stays explains why a draining or leaving node cannot migrate the data of jobs that have no task on it. It is omitted while some of
	// that data is still being transferred.
	Stays []string `json:"stays,omitempty"`
	// Leaves lists the anonymous volumes of a draining or leaving node that do not move with their tasks, with the reasons.
	Leaves []string `json:"leaves,omitempty"`
	// EmptySince is the time since which the node has been schedulable but has had no tasks, ignoring global and batch jobs. The responding
	// node checks once a minute and does not keep the value across restarts.
	EmptySince time.Time `json:"empty_since,omitzero"`
	// OnlyRelayFor lists the names of the nodes that can reach each other only through this node. It is set only in a drain response.
	OnlyRelayFor []string `json:"only_relay_for,omitempty"`
	// OldAgents is the number of agent processes that a reload has replaced but that are still serving open connections.
	OldAgents int `json:"old_agents,omitempty"`
	// SELinux is true if the node's Docker engine confines containers with SELinux.
	SELinux bool `json:"selinux,omitempty"`
	// Silent is true if the host has not responded for one second. Status does not change until the node is declared dead.
	Silent bool `json:"silent,omitempty"`
	// Alarms lists problems that need an operator's decision, with the steps to resolve them. The kinds are "clone", "table_lost",
	// "disk_full" and "docker_snap".
	Alarms []Alarm `json:"alarms,omitempty"`
	// Engine is the ID that orch gave the node's Docker engine. Nodes that share an engine share its volumes. It is omitted if the node has
	// no engine or has left.
	Engine string `json:"engine,omitempty"`
	// NoTaskNetwork explains why service names, domains and ingress ports do not work for the node's containers, as with rootless Docker.
	// It is omitted if the node has a task network.
	NoTaskNetwork string `json:"no_task_network,omitempty"`
	// PublishOn is the address of the node's published ports that name none. It is omitted if they are open on all addresses, and for all
	// nodes but the responding one.
	PublishOn string `json:"publish_on,omitempty"`
	// Warnings lists the risks to data in the response to a drain. For an unreachable node, and in the response to its removal, it lists
	// the volumes that could get a second writer because the responding node sees no majority.
	Warnings []Warning `json:"warnings,omitempty"`
}

// Disk is the last reported state of the file system that holds a node's data directory.
type Disk struct {
	Size Bytes `json:"size"`
	Free Bytes `json:"free"` // rounded down, by up to 3% or 1MiB
	Full bool  `json:"full"` // whether the node refuses new tasks because it is low on space or inodes
}

// CheckRemovable returns nil if n has failed or left. Otherwise it returns the same NodeAlive error as [Service.RemoveNode].
func (n Node) CheckRemovable() error {
	if n.Status == NodeFailed || n.Status == NodeLeft {
		return nil
	}
	return Errorf(NodeAlive, "node %s is %s: only an unreachable node can be removed", n.Name, n.Status).
		WithHint("after its agent has stopped, wait a minute; for an unreachable node with the same name, use its short ID from: orch nodes")
}

// NodeRemoval holds the options for removing a node.
type NodeRemoval struct {
	Force bool // remove the node even if a volume could get a second writer
}

// Draining holds the options for draining a node.
type Draining struct {
	// Timeout is how long to wait for tasks to move to other nodes. Any remaining tasks are then stopped, and stay pending until a node has
	// capacity. A value of 0 stops them immediately. If omitted, the node waits indefinitely.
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

// MaxGivenLabels is the maximum number of labels that LabelNode can set on one node.
const MaxGivenLabels = 64

// LabelChange maps node label keys to new values. A null value removes a previously set label.
type LabelChange map[string]*string

// Validate returns an Invalid error that lists every problem in c, or nil.
func (c LabelChange) Validate() error {
	var bad fieldErrors
	for _, key := range slices.Sorted(maps.Keys(c)) {
		value := ""
		if c[key] != nil {
			value = *c[key]
		} else if key == PoolLabel {
			continue // a removal needs no pool name
		}
		if msg := checkNodeLabel(key, value); msg != "" {
			bad.add(PointerToken(key), "%s", msg)
		}
	}
	if len(c) > MaxGivenLabels {
		return Errorf(Invalid, "the request sets %d labels; the limit is %d", len(c), MaxGivenLabels)
	}
	return bad.invalid("the labels are not valid")
}

// View describes how much of the cluster the responding node can see.
type View struct {
	Node     NodeID `json:"node"`
	Name     string `json:"name"`
	Alive    int    `json:"alive"`    // the number of live nodes, including this one
	Known    int    `json:"known"`    // the number of nodes that have joined and not left
	Synced   bool   `json:"synced"`   // whether the node has synced the cluster state with another node since it started
	Isolated bool   `json:"isolated"` // whether the node knows of other nodes but can reach none of them
}

// Usage is the resource usage of a node's entire host, including processes that orch does not manage.
type Usage struct {
	Node NodeID    `json:"node"`
	Name string    `json:"name"`
	Used Resources `json:"used"` // current usage; CPU is averaged since the previous query
	Has  Resources `json:"has"`  // the host's total resources, which may exceed what the node offers to jobs
}

// ComposeContainer is a Docker Compose container on a node. It is either running, or will start when Docker or the host restarts.
type ComposeContainer struct {
	Name    string   `json:"name"`    // such as "shop-db-1"
	Project string   `json:"project"` // the Docker Compose project name
	Service string   `json:"service"`
	Dir     string   `json:"dir"` // the project directory on the host; may be empty
	Image   string   `json:"image"`
	Running bool     `json:"running"`
	Volumes []Volume `json:"volumes"` // the mounts, with symbolic links in directory paths resolved
}

// Aside is a quarantined job. A node that rejoins after a long downtime quarantines jobs that are unknown to the other nodes, because those
// jobs may have been removed in the meantime. The job is saved to a file and can be restored.
type Aside struct {
	Job      string    `json:"job"` // empty if the file cannot be read
	Life     int64     `json:"life"`
	Node     NodeID    `json:"node"` // the node that quarantined the job
	NodeName string    `json:"node_name"`
	Time     time.Time `json:"time"`     // when the job was quarantined
	Reason   string    `json:"reason"`   // why the job was quarantined, or why the file cannot be read
	Spec     *Job      `json:"spec"`     // the saved job specification
	Stopped  bool      `json:"stopped"`  // whether the job was stopped
	Complete int       `json:"complete"` // the number of completed tasks; they run again if the job is restored
	Taken    bool      `json:"taken"`    // whether another job has this name, which prevents restoring this one
	File     string    `json:"file"`     // the name of the file that contains the job, possibly along with other jobs
	Path     string    `json:"path"`     // the path of the file on the node
}

// Restoring selects a quarantined job to restore.
type Restoring struct {
	Job  string `json:"job"`
	File string `json:"file"` // the file to restore from; defaults to the file with the latest version of the job
}

// Validate returns an Invalid error unless r names a job.
func (r Restoring) Validate() error {
	var bad fieldErrors
	if !ValidJobName(r.Job) {
		bad.add("job", "a valid job name is required")
	}
	return bad.invalid("the request to restore a job is not valid")
}
