package api

import "time"

// LabelProject is the label that says which project a job belongs to.
const LabelProject = "orch.project"

// LabelOrigin is the label that says from where a project was first deployed: "github.com/me/shop", or
// "n1:/srv/shop".
const LabelOrigin = "orch.origin"

// LabelBuild is the label that says from what the image of a job was built, as a hash.
const LabelBuild = "orch.build"

// LabelFormerAuthPorts is the label with the ports, separated by spaces, that forward-auth named for a service before a deploy changed
// them. The deploy may update the service before the domains, so its update must not wait for these ports.
const LabelFormerAuthPorts = "orch.former-auth-ports"

// MaxPriority is the highest [Job.Priority], and its negative the lowest.
const MaxPriority = 1000

// JobType says how long the tasks of a job run.
type JobType string

// The types of jobs. A service is kept running. Each task of a batch job runs until it has
// succeeded once. A global job is a service with one task on each node that may run it.
const (
	ServiceJob JobType = "service"
	BatchJob   JobType = "batch"
	GlobalJob  JobType = "global"
)

// Job is what a user wants to run: a specification, followed by fields that the cluster sets.
// Requests can have the latter too, but they are ignored, so that a job can be read, edited and
// sent back.
type Job struct {
	Name         string            `json:"name"`
	Type         JobType           `json:"type"`
	Driver       string            `json:"driver"`  // "docker" or "process"
	Image        string            `json:"image"`   // for the driver docker only
	Command      []string          `json:"command"` // for the driver process: the program and its arguments
	Env          map[string]string `json:"env"`
	Replicas     int               `json:"replicas"`
	Resources    Resources         `json:"resources"` // reserved for each task on its node
	Limits       Resources         `json:"limits"`    // what each task can use at most; 0 is no limit
	Labels       map[string]string `json:"labels"`
	Ports        []Port            `json:"ports"`
	Restart      Restart           `json:"restart"`
	StopTimeout  Duration          `json:"stop_timeout"`  // how long a task has to end after it is asked to, before it is killed
	StartTimeout Duration          `json:"start_timeout"` // how long a task may take to start; longer is a failure
	// FailoverAfter is how long to wait for a node that does not answer before its tasks start elsewhere.
	FailoverAfter Duration `json:"failover_after"`
	// OnPartition is "replace" or "freeze". With "freeze", tasks on an unreachable node are not replaced until it leaves or is
	// removed.
	OnPartition string       `json:"on_partition"`
	MaxParallel int          `json:"max_parallel"` // how many tasks may be replaced or moved at the same time
	Update      UpdateConfig `json:"update,omitzero"`
	Pull        string       `json:"pull"` // when to pull the image: "missing", "always" or "never"; for the driver docker only
	Pack        bool         `json:"pack"` // fill up one node after the other, instead of spreading the tasks

	// The following give the tasks access to their node, for the driver docker only. Each node
	// refuses them unless it was started with --allow.

	Privileged     bool     `json:"privileged"`      // run privileged containers
	HostNamespaces []string `json:"host_namespaces"` // namespaces of the node to use: "ipc", "network", "pid"
	Volumes        []Volume `json:"volumes"`         // files and directories of the node, and named volumes
	Devices        []Device `json:"devices"`         // devices of the node

	// CapAdd lists capabilities that the task has beyond those of every container, such as
	// "NET_ADMIN", or "ALL". Nodes refuse those that Docker does not give by default, and NET_RAW,
	// unless they were started with --allow.
	CapAdd []string `json:"cap_add,omitempty"`

	// Scratch lists mount paths in the task whose data may be lost, such as caches. These
	// mounts do not bind a task to its node, and two copies of the task may use them at once.
	Scratch []string `json:"scratch,omitempty"`

	ContainerOptions

	// The following say which nodes may run the tasks. Changing them replaces no task that may stay
	// where it is.

	// Constraints are conditions that a node must meet, such as "node.labels.zone==eu" or "node.hostname!=n1".
	Constraints []string `json:"constraints,omitempty"`
	SpreadOver  string   `json:"spread_over,omitempty"`  // a node label: its values get equal numbers of tasks
	MaxPerNode  int      `json:"max_per_node,omitempty"` // how many tasks one node may have; 0 is no limit

	Healthcheck Healthcheck `json:"healthcheck,omitzero"`

	// PostStart are commands that run in each task, one after the other, whenever it has started. The task counts as running only after
	// them. It fails if one of them does, or if together they take longer than StartTimeout.
	PostStart []Hook `json:"post_start,omitempty"`
	// PreStop are commands that run in a task, one after the other, before it is asked to end. It is asked all the same if one of them
	// fails, or if together they take longer than StopTimeout.
	PreStop []Hook `json:"pre_stop,omitempty"`

	// Digest is what the registry had under the name Image when the job was written, such as
	// "sha256:…". All tasks run that, also after a new image was pushed under the same name. If it is
	// empty in a write, the node that takes the write asks the registry.
	Digest string `json:"digest,omitempty"`
	// Needs names the services to which tasks of the driver process connect. For "db" they get the
	// variables DB_HOST and DB_PORT.
	Needs []string `json:"needs,omitempty"`
	// Secrets are files with values that the cluster keeps.
	Secrets []SecretFile `json:"secrets,omitempty"`
	// Schedule says when a batch job runs, as in a crontab: "0 3 * * *". Each time it runs with all its
	// tasks, unless the run before still goes on.
	Schedule string `json:"schedule,omitempty"`
	TimeZone string `json:"time_zone,omitempty"` // of the schedule, such as "Europe/Berlin"; UTC if it is empty
	// TimeLimit is how long a task of a batch job may run after each start; 0 is no limit. Then it is stopped, has failed, and is not
	// tried again in this run.
	TimeLimit Duration `json:"time_limit,omitempty"`
	// Copies is how many other nodes have copies of the named volumes, for the case that the node of a task is lost. The
	// tasks do not write to them.
	Copies    int      `json:"copies,omitempty"`
	CopyEvery Duration `json:"copy_every,omitempty"` // how often the copies are brought up to date; 0 is 1m
	MaxPause  Duration `json:"max_pause,omitempty"`  // how long the tasks may be paused for each copy; 0 is 1s
	// Domains are the names under which every node serves the job by HTTPS. Changing them replaces no task.
	Domains []Domain `json:"domains,omitempty"`
	// Priority says who runs when room is short, from -1000 to 1000: tasks of a lower priority are stopped for one that finds no room for
	// its Resources. Changing it replaces no task.
	Priority int `json:"priority,omitempty"`

	ID          string      `json:"id,omitempty"`         // unique for ever, also if another job gets the same name later
	Generation  uint64      `json:"generation,omitempty"` // the number of this version, for display; compare the ETag instead
	ETag        string      `json:"etag,omitempty"`
	Template    string      `json:"template_hash,omitempty"` // hash of what its tasks are made of; tasks with another hash are replaced
	CreatedAt   time.Time   `json:"created_at,omitzero"`
	UpdatedAt   time.Time   `json:"updated_at,omitzero"`
	Coordinator NodeID      `json:"coordinator,omitempty"` // the node that places its tasks, as far as the node that answers knows
	Status      *Status     `json:"status,omitempty"`
	RolledBack  *RolledBack `json:"rolled_back,omitempty"` // why the job has an earlier version again; nil if a person wanted it so

	Durability *Durability `json:"durability,omitempty"` // only in the answer to a write that too few nodes have on disk yet
	Plan       *Plan       `json:"plan,omitempty"`       // only in the answer to a dry run
}

// RolledBack says that a job went back to an earlier version by itself, since a task failed soon after
// the job was changed.
type RolledBack struct {
	From   uint64 `json:"from"` // the version that failed
	Reason string `json:"reason"`
}

// Durability says how many nodes have a write on disk.
type Durability struct {
	Disks  int `json:"disks"`  // nodes that have it on disk
	Wanted int `json:"wanted"` // nodes that must have it for it to be safe
}

// Restart says how often the node of a task starts it again when it ends. After that the
// attempt has failed, and the task is placed again.
type Restart struct {
	// Policy is "always", "on-failure" or "no", as for Docker: a program that ends by itself may stay ended. For a batch job,
	// "always" means "on-failure", and "no" means that each task runs at most once.
	Policy   string `json:"policy"`
	Attempts int    `json:"attempts"` // how often to restart the task on its node before the attempt has failed
}

// NewJob returns a job with all defaults. Decoding a request into it keeps the default of each
// field that the request does not have.
func NewJob() Job {
	return Job{
		Type:         ServiceJob,
		Driver:       "docker",
		Command:      []string{},
		Env:          map[string]string{},
		Replicas:     1,
		Resources:    Resources{CPUs: 100, Memory: 64 << 20},
		Labels:       map[string]string{},
		Ports:        []Port{},
		Restart:      Restart{Policy: "always", Attempts: 3},
		StopTimeout:  Duration(10 * time.Second),
		StartTimeout: Duration(5 * time.Minute),
		OnPartition:  "replace",
		MaxParallel:  1,
		Pull:         "missing",

		HostNamespaces: []string{},
		Volumes:        []Volume{},
		Devices:        []Device{},
	}
}

// StopFirst reports whether the old instance of a task must have stopped before a new one starts. That is so for batch jobs,
// for tasks that write to directories of their node or to named volumes, and if Update.Order says so.
func (j Job) StopFirst() bool { return j.Type == BatchJob || j.Update.Order == StopFirst || j.Writes() }

// Once reports whether each task of the job runs at most once, even if it fails or its node
// dies. The tasks run again only if the job is created again.
func (j Job) Once() bool { return j.Type == BatchJob && j.Restart.Policy == "no" }

// mayStayEnded reports whether the job is a service whose tasks are not restarted after their program has ended by itself.
func (j Job) mayStayEnded() bool {
	return j.Type != BatchJob && (j.Restart.Policy == "no" || j.Restart.Policy == "on-failure")
}
