package api

import "time"

// AlertKind identifies the problem that an alert reports. Later releases may add kinds.
type AlertKind string

// Kinds of alerts about nodes.
const (
	AlertNodeAway     AlertKind = "node_away"      // a node is unreachable, or has not returned within a minute of a clean shutdown
	AlertNodeCutOff   AlertKind = "node_cut_off"   // live nodes cannot connect to each other, or most nodes do not respond
	AlertOnlyRelay    AlertKind = "only_relay"     // nodes behind NAT depend on a single relay node
	AlertEngineDown   AlertKind = "engine_down"    // a node's engine, disk or task network has failed, or it cannot enforce isolation
	AlertDiskLow      AlertKind = "disk_low"       // a disk has less than both 10% and 20 GiB free, or is running out of inodes
	AlertMemoryLow    AlertKind = "memory_low"     // a node's free memory has been below both 10% and 1 GiB for three minutes
	AlertClockOff     AlertKind = "clock_off"      // a node's clock is off by more than a minute, so the node refuses to create jobs
	AlertNodeTwin     AlertKind = "node_twin"      // two agents are using the same node key, as after a virtual machine was cloned
	AlertPortClosed   AlertKind = "port_closed"    // a node cannot open an ingress port, or a port for domains
	AlertVersionsVary AlertKind = "versions_vary"  // the nodes have run different versions of orch for more than a day
	AlertDockerSnap   AlertKind = "docker_snap"    // a node uses the snap package of Docker, which cannot start tasks
	AlertTableLost    AlertKind = "table_lost"     // a node's cluster state was corrupted or lost, and no other node has restored it
	AlertTableFull    AlertKind = "table_full"     // a node has rejected records because the cluster state is full
	AlertJobsSetAside AlertKind = "jobs_set_aside" // a node is back from a long outage with jobs that the others do not know
	AlertReceiverDown AlertKind = "receiver_down"  // every request to a notification receiver has failed for five minutes

	AlertAgentCrashed  AlertKind = "agent_crashed"   // a node's agent crashed or was killed within the last week (past event)
	AlertReloadFailed  AlertKind = "reload_failed"   // the new agent failed to start during a reload, so the next restart may fail too
	AlertNotIsolated   AlertKind = "not_isolated"    // the cluster is isolated, but some tasks run on Docker's default bridge
	AlertClusterOpen   AlertKind = "cluster_open"    // the cluster is open, and nobody has chosen whether to isolate it
	AlertNoMemoryLimit AlertKind = "no_memory_limit" // a node's container engine does not enforce memory limits
	AlertNoTaskNetwork AlertKind = "no_task_network" // a node's containers have no service names, domains or ingress ports
	AlertOverCapacity  AlertKind = "over_capacity"   // a node's tasks reserve more CPUs or memory than it has

	AlertNodeNotReady    AlertKind = "node_not_ready"   // a node's agent is still not ready after five minutes
	AlertJobsUnreadable  AlertKind = "jobs_unreadable"  // for ten minutes, a node has been unable to read jobs of a newer release
	AlertVersionConflict AlertKind = "version_conflict" // a node is excluded because its version is too old or too new
	AlertOtherSecret     AlertKind = "other_secret"     // a node is disconnected because it missed a rotation of the cluster secret
	AlertPathMTU         AlertKind = "path_mtu"         // the network between nodes silently drops large packets
)

// Kinds of alerts about jobs.
const (
	AlertTaskUnserved  AlertKind = "task_unserved"  // a task has no node, has failed for good, is paused, or is not listening
	AlertTaskUnhealthy AlertKind = "task_unhealthy" // a task fails its health check, or unlike other replicas responds only with 5xx
	AlertTaskCrashing  AlertKind = "task_crashing"  // a task keeps crashing
	AlertUpdateStuck   AlertKind = "update_stuck"   // an update has not replaced a task for ten minutes
	AlertCanaryWaiting AlertKind = "canary_waiting" // an update has been paused at its canaries for an hour
	AlertRolledBack    AlertKind = "rolled_back"    // an update failed (past event)
	AlertChangeLost    AlertKind = "change_lost"    // a change to a job was overwritten by a concurrent one (past event)
	AlertCreatedTwice  AlertKind = "created_twice"  // a retried request repeated a batch job, or revived a removed job (past event)
	AlertTaskMisplaced AlertKind = "task_misplaced" // a task is running, but no node meets its job's constraints
	AlertNotApart      AlertKind = "not_apart"      // tasks of two jobs of one anti-affinity group share a node
	AlertRunFailed     AlertKind = "run_failed"     // a scheduled run, or a job that runs at most once, has failed (past event)
	AlertRunMissed     AlertKind = "run_missed"     // a scheduled run is a minute late, was skipped, or found no node (past event)
	AlertImageMissing  AlertKind = "image_missing"  // a job's image is not available from any node or registry

	AlertImageNotCopied AlertKind = "image_not_copied" // only one node has a service's image, and a second one keeps failing to fetch it
	AlertImageStale     AlertKind = "image_stale"      // two scheduled runs in a row could not look up the newest image

	AlertAutoscaleStuck     AlertKind = "autoscale_stuck"     // a service cannot get the tasks that it needs, or cannot be measured
	AlertConnectionsRefused AlertKind = "connections_refused" // a node has refused connections to a ready service for five minutes

	AlertServiceDown AlertKind = "service_down" // a service has had no ready task for five minutes, or keeps going down
	AlertTaskTwice   AlertKind = "task_twice"   // a task is still running alongside its replacement
	AlertRunSlow     AlertKind = "run_slow"     // a scheduled run without a time limit is taking much longer than usual

	AlertBetweenReleases AlertKind = "between_releases" // an incomplete deploy has left a project's services on different releases

	AlertTaskPreempted AlertKind = "task_preempted" // a task was preempted three times in a row
	AlertQueueStuck    AlertKind = "queue_stuck"    // more than ten batch jobs cannot start; replaces their "task_unserved" alerts
)

// Kinds of alerts about data.
const (
	AlertCopyOld      AlertKind = "copy_old"       // a copy cannot be updated, or is a minute older than twice its interval
	AlertCopyDamaged  AlertKind = "copy_damaged"   // a volume copy does not match its checksums
	AlertCopyMissing  AlertKind = "copy_missing"   // a volume has fewer copies than requested, or has disappeared from its primary
	AlertDataSetAside AlertKind = "data_set_aside" // data that may exist nowhere else was set aside in a new volume (past event)
	AlertDataFound    AlertKind = "data_found"     // a node has unused data under the name of a volume in use elsewhere (past event)
	AlertDataLeft     AlertKind = "data_left"      // a task is running without some of the data that it wrote (past event)
	AlertCopyBlocked  AlertKind = "copy_blocked"   // a copy cannot become the primary, or a former primary cannot become a copy
	AlertMoveStuck    AlertKind = "move_stuck"     // a volume cannot be moved off its node
	AlertFailedOver   AlertKind = "failed_over"    // a volume failed over to a copy, which may lack the last writes (past event)

	AlertDeleteFailed  AlertKind = "delete_failed"   // a node cannot delete the data of a removed or purged volume
	AlertDataNotCopied AlertKind = "data_not_copied" // a task with volume copies has files in an anonymous volume, which is not copied
	AlertSecondWriter  AlertKind = "second_writer"   // a foreign container or a second database server runs on a service's data
)

// Kinds of alerts about domains.
const (
	AlertCertificateMissing AlertKind = "certificate_missing" // a domain of a running job has no valid certificate
	AlertCertificateLate    AlertKind = "certificate_late"    // a renewal keeps failing, or a supplied certificate is about to expire
	AlertCertificateStaging AlertKind = "certificate_staging" // the current or next certificate comes from a staging CA
	AlertDomainLocked       AlertKind = "domain_locked"       // a domain's access rule cannot be applied, so all clients are denied
	AlertDomainFailing      AlertKind = "domain_failing"      // most requests to a job's domains have failed for several minutes
)

// An Alert is a problem that needs an operator's attention.
type Alert struct {
	ID      string    `json:"id"` // stable while the alert is active, and the same on every node
	Kind    AlertKind `json:"kind"`
	About   string    `json:"about"`             // the subject of the alert, such as "node n2", "job web" or "volume db_data"
	Node    string    `json:"node,omitempty"`    // the name of the affected node
	Project string    `json:"project,omitempty"` // the project of the affected job
	Job     string    `json:"job,omitempty"`     // the affected job
	Task    string    `json:"task,omitempty"`    // the affected task, or the first one if there are several
	Volume  string    `json:"volume,omitempty"`  // the affected volume
	Since   time.Time `json:"since"`             // when the problem began, according to the responding node
	Message string    `json:"message"`           // a one-sentence description of the problem; never includes task output
	Command string    `json:"command"`           // a suggested command, which never deletes data
	// Dismissible is set if the alert reports a past event. Such an alert clears after the next successful run or update, or when it is
	// dismissed. The field is also set for "only_relay" and "no_task_network", because these setups may be intentional.
	Dismissible bool `json:"dismissible,omitempty"`
}

// Dismissal selects the alerts to dismiss.
type Dismissal struct {
	IDs []string `json:"ids,omitempty"` // if empty, selects all alerts about past updates and runs, but no data or node alerts
}
