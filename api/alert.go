package api

import (
	"context"
	"time"
)

// AlertKind says what is wrong. Later releases may add kinds.
type AlertKind string

// Kinds of alerts about nodes.
const (
	AlertNodeAway     AlertKind = "node_away"      // a member is dead, or cannot be told from dead
	AlertNodeCutOff   AlertKind = "node_cut_off"   // a node lives, and does not reach others
	AlertOnlyRelay    AlertKind = "only_relay"     // members behind NAT meet through one node only
	AlertEngineDown   AlertKind = "engine_down"    // the engine of a node does not answer
	AlertDiskLow      AlertKind = "disk_low"       // a disk of a node is full or nearly so
	AlertMemoryLow    AlertKind = "memory_low"     // a node has had hardly any free memory for minutes
	AlertClockOff     AlertKind = "clock_off"      // the clock of a node differs from those of the others
	AlertNodeTwin     AlertKind = "node_twin"      // two agents have the key of one node
	AlertPortClosed   AlertKind = "port_closed"    // a node cannot open an ingress port
	AlertVersionsVary AlertKind = "versions_vary"  // the members have run different versions for more than a day
	AlertDockerSnap   AlertKind = "docker_snap"    // a node has Docker from snap, where no task starts
	AlertTableLost    AlertKind = "table_lost"     // the table of a node was damaged or lost, and no member has given it back
	AlertTableFull    AlertKind = "table_full"     // the table of a node has refused records
	AlertJobsSetAside AlertKind = "jobs_set_aside" // a node came back after a long absence with jobs that the others do not know
	AlertReceiverDown AlertKind = "receiver_down"  // no node can call a receiver of notifications

	AlertAgentCrashed  AlertKind = "agent_crashed"   // the agent of a node has crashed or was killed, and was started again
	AlertReloadFailed  AlertKind = "reload_failed"   // a new agent did not start at a reload, so the next restart may fail too
	AlertNotIsolated   AlertKind = "not_isolated"    // a node of an isolated cluster runs containers that it cannot filter
	AlertNoMemoryLimit AlertKind = "no_memory_limit" // the engine of a node runs tasks without their limits of memory

	AlertNodeNotReady    AlertKind = "node_not_ready"   // the agent of a member runs, and does not become ready
	AlertJobsUnreadable  AlertKind = "jobs_unreadable"  // a node cannot read jobs that a newer release has written
	AlertVersionConflict AlertKind = "version_conflict" // a node is kept out, since its release is too old or too new
	AlertOtherSecret     AlertKind = "other_secret"     // a node is alone, and the others have another secret
	AlertPathMTU         AlertKind = "path_mtu"         // the network between nodes drops large packets without a word
)

// Kinds of alerts about jobs.
const (
	AlertTaskUnserved  AlertKind = "task_unserved"  // a task that should run does not
	AlertTaskUnhealthy AlertKind = "task_unhealthy" // a task fails its health check
	AlertTaskCrashing  AlertKind = "task_crashing"  // a task ends again and again
	AlertUpdateStuck   AlertKind = "update_stuck"   // an update neither goes on nor back
	AlertCanaryWaiting AlertKind = "canary_waiting" // canaries were neither promoted nor rolled back
	AlertRolledBack    AlertKind = "rolled_back"    // an update failed and went back
	AlertRunFailed     AlertKind = "run_failed"     // the latest scheduled run failed
	AlertRunMissed     AlertKind = "run_missed"     // a scheduled run did not take place
	AlertImageMissing  AlertKind = "image_missing"  // no node and no registry has the image of a job

	AlertConnectionsRefused AlertKind = "connections_refused" // nodes keep refusing connections to a service

	AlertServiceDown AlertKind = "service_down" // a service has had no ready task for minutes, or time and again
	AlertTaskTwice   AlertKind = "task_twice"   // a task goes on beside the one that has replaced it
	AlertRunSlow     AlertKind = "run_slow"     // a scheduled run takes far longer than those before

	AlertTaskPreempted AlertKind = "task_preempted" // a task is preempted again and again
	AlertQueueStuck    AlertKind = "queue_stuck"    // many batch jobs cannot start; it stands for their "task_unserved"
)

// Kinds of alerts about data.
const (
	AlertCopyOld      AlertKind = "copy_old"       // a copy of a volume is no longer kept current
	AlertCopyDamaged  AlertKind = "copy_damaged"   // a copy of a volume differs from its checksums
	AlertCopyMissing  AlertKind = "copy_missing"   // a volume has fewer copies than its job asks for
	AlertDataSetAside AlertKind = "data_set_aside" // data that may exist nowhere else wait for a decision
	AlertDataFound    AlertKind = "data_found"     // a node has data of an earlier cluster under the name of a volume
	AlertDataLeft     AlertKind = "data_left"      // a task goes on without data that it has in an anonymous volume of another node
	AlertCopyBlocked  AlertKind = "copy_blocked"   // a copy cannot take over, or a former home cannot become a copy
	AlertMoveStuck    AlertKind = "move_stuck"     // a volume that no task uses now should leave its node, and does not
	AlertFailedOver   AlertKind = "failed_over"    // a copy has replaced a lost volume, whose later writes are missing

	AlertDataNotCopied AlertKind = "data_not_copied" // a task with copies has files in an anonymous volume, which they lack
)

// Kinds of alerts about domains.
const (
	AlertCertificateMissing AlertKind = "certificate_missing" // a domain of a running job has no valid certificate
	AlertCertificateLate    AlertKind = "certificate_late"    // a certificate is not renewed in time
	AlertCertificateStaging AlertKind = "certificate_staging" // a certificate, or the next one, is from an authority for tests
	AlertDomainLocked       AlertKind = "domain_locked"       // a guard of a domain cannot work, so nobody gets in
	AlertDomainFailing      AlertKind = "domain_failing"      // most requests at the domains of a job have failed for minutes
)

// An Alert is something that needs a person's attention.
type Alert struct {
	ID      string    `json:"id"` // the same on every node, for as long as the alert lasts
	Kind    AlertKind `json:"kind"`
	About   string    `json:"about"`             // its subject, such as "node n2", "job web" or "volume db_data"
	Node    string    `json:"node,omitempty"`    // the name of the node that it concerns
	Project string    `json:"project,omitempty"` // of Job
	Job     string    `json:"job,omitempty"`     // the job that it concerns
	Task    string    `json:"task,omitempty"`    // the task that it concerns, or the first of several
	Volume  string    `json:"volume,omitempty"`  // the volume that it concerns
	Since   time.Time `json:"since"`             // when it began, as far as the node that answers knows
	Message string    `json:"message"`           // what is wrong, in one sentence; it has no output of tasks
	Command string    `json:"command"`           // the command that helps; it deletes no data
	// Dismissible is set if the alert is about a past event. It ends with the next good run or update, or when it is dismissed.
	// It is also set for "only_relay", which may be as intended.
	Dismissible bool `json:"dismissible,omitempty"`
}

// Dismissal selects the alerts to dismiss.
type Dismissal struct {
	IDs []string `json:"ids,omitempty"` // none selects all about past updates and runs, and none about data or nodes
}

// An Alerter is a Service that knows what needs attention.
type Alerter interface {
	// Alerts lists what needs attention now: first nodes, then data, then jobs, and each of these by About.
	// It fails with NotReady while the node does not know the cluster yet, so an empty list means that all is well.
	Alerts(ctx context.Context) ([]Alert, error)
	// DismissAlerts ends alerts about past events on all nodes, and returns them. It fails with Invalid, and
	// dismisses nothing, if d names an alert that does not exist or is not dismissible.
	DismissAlerts(ctx context.Context, d Dismissal) ([]Alert, error)
}
