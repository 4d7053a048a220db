package api

// StatsFilter selects tasks. Empty fields match all tasks.
type StatsFilter struct {
	Names   []string // jobs, tasks ("web.3") and attempts ("web.3@2")
	Project string
	Node    string // the node's ID, short ID or name
	// Versions requests only Stats.Versions, which needs no measurement.
	Versions bool
}

// Stats is the resource usage of running tasks.
type Stats struct {
	Tasks   []TaskStats    `json:"tasks"`   // sorted by job, index and epoch; a task can have two entries during an update
	Missing []MissingStats `json:"missing"` // nodes with missing statistics, sorted by name
	// Canaries has an entry for each selected job that has canaries and a domain, sorted by name.
	Canaries []CanaryStats `json:"canaries,omitempty"`
	// Versions holds request counts for each version of the selected jobs, if requested.
	Versions []VersionStats `json:"versions,omitempty"`
}

// VersionStats counts the latest HTTP requests that one version of a job received through its domains, up to 100 per node. It excludes 503
// and 504 responses, which maintenance pages and long polling can also cause.
type VersionStats struct {
	Job          string `json:"job"`
	TemplateHash string `json:"template_hash"`
	Total        int    `json:"total"`
	Errors       int    `json:"errors"` // requests with a status of 500 or higher
	Recent       int    `json:"recent"` // requests in the last ten seconds
}

// CanaryStats compares the HTTP requests that a job's canaries and its other tasks received through its domains. Each node counts from when
// it first saw a ready canary, or from when its agent started.
type CanaryStats struct {
	Job    string       `json:"job"`
	Canary RequestCount `json:"canary"`
	Stable RequestCount `json:"stable"` // requests to tasks that run the previous version
}

// RequestCount counts the HTTP requests sent to a group of tasks.
type RequestCount struct {
	Total  uint64 `json:"total"`
	Failed uint64 `json:"failed"` // requests with a status of 500 or higher, or with no response
}

// TaskStats is the resource usage of a task's container or process, with the same metrics as docker stats. Totals reset on each start.
type TaskStats struct {
	Task        string `json:"task"`    // "web.3"
	Attempt     string `json:"attempt"` // "web.3@2"
	Job         string `json:"job"`
	Project     string `json:"project,omitempty"`
	Node        NodeID `json:"node"`
	NodeName    string `json:"node_name"`
	ContainerID string `json:"container_id"`
	// CPUPercent is the average CPU usage since the previous sample, which is at most ten seconds old. 100 means one full core.
	CPUPercent  float64   `json:"cpu_percent"`
	CPUSeconds  float64   `json:"cpu_seconds"`       // the total CPU time used
	Memory      Bytes     `json:"memory"`            // memory usage, excluding the reclaimable inactive page cache; 0 if unknown
	MemoryLimit Bytes     `json:"memory_limit"`      // the task's limit, or the host's memory if unlimited; 0 if unknown
	Reserved    Resources `json:"reserved"`          // the resources reserved for the task
	Network     *NetIO    `json:"network,omitempty"` // omitted for tasks without their own network, such as processes and sidecars
	Disk        *BlockIO  `json:"disk,omitempty"`    // omitted if the host does not track block I/O
	PIDs        int       `json:"pids"`              // the number of processes and threads
}

// MemoryPercent returns Memory as a percentage of MemoryLimit, or 0 if that is not known.
func (s TaskStats) MemoryPercent() float64 {
	if s.MemoryLimit <= 0 {
		return 0
	}
	return 100 * float64(s.Memory) / float64(s.MemoryLimit)
}

// NetIO is the total number of bytes that a task has received and sent over the network.
type NetIO struct {
	Received int64 `json:"received"`
	Sent     int64 `json:"sent"`
}

// BlockIO is the total number of bytes that a task has read from and written to block devices.
type BlockIO struct {
	Read    int64 `json:"read"`
	Written int64 `json:"written"`
}

// MissingStats identifies a node that did not report statistics for some or all of the selected tasks.
type MissingStats struct {
	Node     NodeID `json:"node"`
	NodeName string `json:"node_name"`
	Reason   string `json:"reason"` // an explanation that includes the node name
}
