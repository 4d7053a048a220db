package api

import "context"

// A StatsReader is a Service that measures what tasks use. The [Service] of a node and that of package rest are StatsReaders.
type StatsReader interface {
	// Stats asks the nodes what their running tasks use now. A node that nobody has asked lately needs half a second to measure,
	// and one that is asked again within that time repeats its answer. A node that does not answer is no error: it is in Missing.
	// Stats fails with JobNotFound, TaskNotFound or NodeNotFound if f names what does not exist.
	Stats(ctx context.Context, f StatsFilter) (Stats, error)
}

// StatsFilter selects tasks. Zero fields select all.
type StatsFilter struct {
	Names   []string // jobs, tasks ("web.3") and attempts ("web.3@2")
	Project string
	Node    string // id, short id or name
	// Versions asks only for Stats.Versions, for which nodes need not measure. Earlier releases refuse it.
	Versions bool
}

// Stats is what running tasks use.
type Stats struct {
	Tasks   []TaskStats    `json:"tasks"`   // by job, index and epoch; during an update a task can have two entries
	Missing []MissingStats `json:"missing"` // by the name of the node
	// Canaries has an entry for each selected job that has canaries and a domain, by name.
	Canaries []CanaryStats `json:"canaries,omitempty"`
	// Versions has, if they were asked for, the requests of the selected jobs by version. Nodes of earlier releases count none.
	Versions []VersionStats `json:"versions,omitempty"`
}

// VersionStats counts the latest requests that the tasks of one version of a job got at its domains, up to 100 from each node. It leaves
// out those that ended with 503 or 504, which maintenance pages and long polls cause too.
type VersionStats struct {
	Job          string `json:"job"`
	TemplateHash string `json:"template_hash"`
	Total        int    `json:"total"`
	Errors       int    `json:"errors"` // those with a status from 500 on
	Recent       int    `json:"recent"` // those of the last ten seconds
}

// CanaryStats compares the canaries of a job with its other tasks, by the requests at its domains. Each node counts from the time at
// which it first saw a canary ready, or from the start of its agent.
type CanaryStats struct {
	Job    string       `json:"job"`
	Canary RequestCount `json:"canary"`
	Stable RequestCount `json:"stable"` // the tasks with the earlier version
}

// RequestCount counts the HTTP requests that some tasks were sent.
type RequestCount struct {
	Total  uint64 `json:"total"`
	Failed uint64 `json:"failed"` // those with a status from 500 on, or without an answer
}

// TaskStats is what one container or process of a task uses, with the numbers of docker stats. Totals count from its latest start.
type TaskStats struct {
	Task        string `json:"task"`    // "web.3"
	Attempt     string `json:"attempt"` // "web.3@2"
	Job         string `json:"job"`
	Project     string `json:"project,omitempty"`
	Node        NodeID `json:"node"`
	NodeName    string `json:"node_name"`
	ContainerID string `json:"container_id"`
	// CPUPercent is the mean use of CPUs since the node last measured, at most ten seconds ago. 100 is one core.
	CPUPercent  float64   `json:"cpu_percent"`
	CPUSeconds  float64   `json:"cpu_seconds"`       // the total time for which CPUs have worked for it
	Memory      Bytes     `json:"memory"`            // without the inactive page cache, which the kernel can take back
	MemoryLimit Bytes     `json:"memory_limit"`      // its limit, or else the memory of the machine; 0 if that is not known
	Reserved    Resources `json:"reserved"`          // what the task reserves on its node
	Network     *NetIO    `json:"network,omitempty"` // missing if it has no network of its own, as a process or a sidecar
	Disk        *BlockIO  `json:"disk,omitempty"`    // missing if the machine does not count it
	PIDs        int       `json:"pids"`              // its processes and their threads
}

// MemoryPercent returns Memory as a percentage of MemoryLimit, or 0 if that is not known.
func (s TaskStats) MemoryPercent() float64 {
	if s.MemoryLimit <= 0 {
		return 0
	}
	return 100 * float64(s.Memory) / float64(s.MemoryLimit)
}

// NetIO is the total of bytes that a task has received and sent over the network.
type NetIO struct {
	Received int64 `json:"received"`
	Sent     int64 `json:"sent"`
}

// BlockIO is the total of bytes that a task has read from and written to block devices.
type BlockIO struct {
	Read    int64 `json:"read"`
	Written int64 `json:"written"`
}

// MissingStats names a node that has not said what some or all of the selected tasks use.
type MissingStats struct {
	Node     NodeID `json:"node"`
	NodeName string `json:"node_name"`
	Reason   string `json:"reason"` // a sentence that names the node
}
