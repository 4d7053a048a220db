package metrics

import (
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/network/httpproxy"
	"github.com/exitae337/orchestergo/runtime/util/disk"
)

// Node is what only one node knows.
type Node struct {
	Now      time.Time
	Tasks    []api.TaskStats
	Measured bool                          // Tasks has all running tasks
	Jobs     []JobOnNode                   // those that have or had tasks on the node
	Copies   []api.VolumeCopy              // the replicas of volumes that the node has
	Disks    map[string]disk.Room          // by "data" for the data directory, or by a directory of the engine
	Requests map[string]httpproxy.Requests // for domains, by job

	Relayed      int    // connections that the node relays for members behind NAT
	RelayedBytes uint64 // what these and earlier ones have carried
}

// JobOnNode counts what has happened to the tasks of a job on one node.
type JobOnNode struct {
	Name, Project      string
	Failures, Restarts int
}

const taskLabels = "project job_name task attempt"

var (
	nodeFamilies []Family

	taskCPU    = family(&nodeFamilies, "orch_task_cpu_seconds_total", taskLabels, "CPU time used by a task.")
	taskMemory = family(&nodeFamilies, "orch_task_memory_bytes", taskLabels, "Memory that a task uses, without inactive page cache.")
	taskLimit  = family(&nodeFamilies, "orch_task_memory_limit_bytes", taskLabels,
		"Memory limit of a task, or its host's memory if unlimited.")
	taskPIDs     = family(&nodeFamilies, "orch_task_pids", taskLabels, "Processes and threads of a task.")
	taskReceived = family(&nodeFamilies, "orch_task_network_received_bytes_total", taskLabels,
		"Bytes received by a task that has a network of its own.")
	taskSent = family(&nodeFamilies, "orch_task_network_sent_bytes_total", taskLabels,
		"Bytes sent by a task that has a network of its own.")
	taskRead    = family(&nodeFamilies, "orch_task_disk_read_bytes_total", taskLabels, "Bytes that a task has read from block devices.")
	taskWritten = family(&nodeFamilies, "orch_task_disk_written_bytes_total", taskLabels, "Bytes that a task has written to block devices.")
	measured    = family(&nodeFamilies, "orch_tasks_measured", "", "1 if this node could measure all its running tasks.")
	jobFailures = family(&nodeFamilies, "orch_job_failures_total", "project job_name",
		"Task attempts that failed on this node.")
	jobRestarts = family(&nodeFamilies, "orch_job_restarts_total", "project job_name",
		"In-place restarts of a job's tasks on this node, such as after a crash.")
	requests = family(&nodeFamilies, "orch_domain_requests_total", "job_name status",
		"Requests for the domains of a job that came to this node, by the class of their status, such as 5xx.")
	requestTimes = histogram(&nodeFamilies, "orch_domain_request_duration_seconds", "job_name",
		"Time from a request to the start of its response.")
	copyAge = family(&nodeFamilies, "orch_volume_copy_age_seconds", "volume",
		"Age of the data in this node's copy of a volume. Absent while the copy is incomplete.")
	relayed      = family(&nodeFamilies, "orch_relayed_connections", "", "Connections that this node relays between nodes behind NAT.")
	relayedBytes = family(&nodeFamilies, "orch_relayed_bytes_total", "", "Bytes that this node has relayed between nodes behind NAT.")
	diskSize     = family(&nodeFamilies, "orch_disk_size_bytes", "disk",
		"Size of the file system with the data directory (data), or with a directory of Docker (its path). They can be the same.")
	diskFree = family(&nodeFamilies, "orch_disk_free_bytes", "disk", "Free space of the file system, excluding space reserved for root.")
)

// Series returns the series of n.
func (n Node) Series() *Set {
	s := new(Set)
	for _, t := range n.Tasks {
		add := func(f Family, value float64) { s.add(f, value, t.Project, t.Job, t.Task, t.Attempt) }
		add(taskCPU, t.CPUSeconds)
		add(taskMemory, float64(t.Memory))
		add(taskPIDs, float64(t.PIDs))
		if t.MemoryLimit > 0 {
			add(taskLimit, float64(t.MemoryLimit))
		}
		if t.Network != nil {
			add(taskReceived, float64(t.Network.Received))
			add(taskSent, float64(t.Network.Sent))
		}
		if t.Disk != nil {
			add(taskRead, float64(t.Disk.Read))
			add(taskWritten, float64(t.Disk.Written))
		}
	}
	s.add(measured, oneIf(n.Measured))
	s.add(relayed, float64(n.Relayed))
	s.add(relayedBytes, float64(n.RelayedBytes))
	for _, j := range n.Jobs {
		s.add(jobFailures, float64(j.Failures), j.Project, j.Name)
		s.add(jobRestarts, float64(j.Restarts), j.Project, j.Name)
	}
	for job, r := range n.Requests {
		var count uint64
		for i, some := range r.ByClass {
			s.add(requests, float64(some), job, strconv.Itoa(i+1)+"xx")
			count += some
		}
		within := map[float64]uint64{}
		for i, bound := range httpproxy.Buckets {
			within[bound] = r.Within[i]
		}
		s.series = append(s.series, prometheus.MustNewConstHistogram(requestTimes.desc, count, r.Seconds, within, job))
	}
	for _, c := range n.Copies {
		if c.Shows != nil {
			s.add(copyAge, max(0, n.Now.Sub(*c.Shows).Seconds()), c.Name) // the time is from the clock of the primary
		}
	}
	for name, room := range n.Disks {
		if room.Size > 0 {
			s.add(diskSize, float64(room.Size), name)
			s.add(diskFree, float64(room.Free), name)
		}
	}
	return s
}
