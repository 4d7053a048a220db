package api

import "context"

// Written is the result of a write that succeeded.
type Written struct {
	Job     Job
	Disks   int    // how many nodes have the write on disk
	Wanted  int    // how many nodes must have it for it to be safe: 3, or all members if there are fewer
	Created bool   // the job did not exist before
	Existed bool   // nothing was written: the job was already like this, or an earlier request with the same key did it
	Refused string // what the registry says if it does not tell the node which image this is, since it wants another login
}

// Durable reports whether enough nodes have the write on disk. If not, it is still being
// copied to others, and it is lost if the nodes that have it fail before that.
func (w Written) Durable() bool { return w.Disks >= w.Wanted }

// TaskFilter selects tasks. Zero fields select all.
type TaskFilter struct {
	Job   string
	Node  string // id, short id or name
	State TaskState
	All   bool // also list tasks that have ended and are no longer needed
}

// Service is everything that a cluster can be asked. Every node can answer every call.
//
// Errors that the caller can cause are of type *Error. After any other error of a write, and
// after one with the code Internal, the write may or may not have happened. The caller owns
// the results. Lists are sorted by name, and tasks by job and index.
type Service interface {
	Membership
	SecretStore
	TokenStore

	// Submit creates a job. If a job of that name exists, it fails with JobExists, and the
	// error has that job as Current.
	Submit(ctx context.Context, job Job, o WriteOptions) (Written, error)
	// Put creates a job, or replaces the specification of the job of that name. Tasks that
	// the change does not affect keep running, and the others are replaced step by step. A
	// batch job is removed and created again.
	Put(ctx context.Context, job Job, o WriteOptions) (Written, error)
	// Jobs lists the jobs that are not removed.
	Jobs(ctx context.Context) ([]Job, error)
	// Job returns one job, or JobNotFound.
	Job(ctx context.Context, name string) (Job, error)
	// Plan is a dry run of Put or, with create, of Submit. It returns the job as it would be
	// stored, with its Plan, and with the ETag of the job that exists now. It stores nothing.
	Plan(ctx context.Context, job Job, create bool, o WriteOptions) (Job, error)
	// History lists the versions of a job that this node knows, newest first: the current
	// one, the one before it, and up to 16 more that it has seen, including writes that a
	// concurrent write made void. Other nodes may know other versions.
	History(ctx context.Context, name string) ([]Generation, error)
	// Generation returns the job as it was in one of these versions, which is a number or an
	// ETag. It fails with JobNotFound if this node does not know that version.
	Generation(ctx context.Context, name, which string) (Job, error)
	// Remove removes a job for good. Its tasks stop soon after.
	Remove(ctx context.Context, name string, o WriteOptions) (Written, error)
	// Scale sets the number of replicas. It restarts nothing.
	Scale(ctx context.Context, name string, replicas int, o WriteOptions) (Written, error)
	// Stop stops all tasks of a job and keeps the job.
	Stop(ctx context.Context, name string, o WriteOptions) (Written, error)
	// Restart starts a stopped job again, or replaces the tasks of a running one step by step.
	Restart(ctx context.Context, name string, o WriteOptions) (Written, error)

	// Tasks lists the tasks that jobs want now, running or not, and what else f asks for.
	Tasks(ctx context.Context, f TaskFilter) ([]Task, error)
	// Task returns a task ("web.3") or one attempt at it ("web.3@2"), or TaskNotFound.
	Task(ctx context.Context, id string) (Task, error)
	// RestartTask has the node of a running task stop it and start it again. It stays the
	// same attempt, with one more restart. RestartTask returns when the node has begun. It
	// fails with NotRunning if the task does not run.
	RestartTask(ctx context.Context, id string) (Task, error)
	// MoveTask moves a task that is bound to the node with its data. If m names a node, the
	// task moves there with its named volumes: its present node copies them first, and
	// MoveTask does not wait for that. Volumes that the other node has already are used as
	// they are, and so are directories. Task.Moves says what becomes of the data.
	// If the node of the task is lost, the task starts with a whole copy of its volumes, also
	// if m names another node or none. Only if there is no copy, or with m.WithoutData, it
	// starts without data. MoveTask fails with NotMovable if no data bind the task to a node,
	// if its node is alive and m names no other, or if the copy is out of reach.
	MoveTask(ctx context.Context, id string, m Moving) (Task, error)
	// Logs calls each with the log lines of jobs and tasks, ordered by time, from all nodes
	// that have them. For a job ("web") these are the lines of the latest attempt at every
	// slot, for a task ("web.3") those of the latest attempt, and for an attempt ("web.3@2")
	// what its node still has. With o.Project, there are no names.
	//
	// It returns after the last line. With o.Follow it returns when nothing that was named can
	// write any more, and attempts that start meanwhile are included. If the lines of some
	// tasks cannot be read, each gets a line with a Fault for them, and the others go on. Logs
	// fails if it can read none at all, and if each returns an error.
	Logs(ctx context.Context, names []string, o LogOptions, each func(LogLine) error) error
	// Exec runs a command in a running task, and returns how the command ended. A job ("web")
	// stands for its only running task. If an earlier attempt still runs, Exec takes the latest
	// one that does. It fails with NotRunning if the task does not run, and with
	// NodeUnreachable if its node does not answer at once.
	//
	// When ctx ends, so does the command, as far as the driver can end it: see runtime.Driver.
	Exec(ctx context.Context, name string, e Exec, c ExecClient) (ExecEnd, error)
	// Explain says why the tasks of a job ("web") or one task ("web.3") are where they are, or
	// why they have no node.
	Explain(ctx context.Context, name string) (Explanation, error)
	// Auction returns the record of the auction that placed a task or, if the task has no node,
	// of the latest one that tried. With back = n it returns the n-th auction for the same
	// slot before that one. It fails with AuctionExpired if the record is no longer kept.
	Auction(ctx context.Context, id string, back int) (Sheet, error)

	// Services lists the services by project and name: how tasks reach them, and which of their tasks
	// take connections, as far as the node that answers knows.
	Services(ctx context.Context) ([]NamedService, error)
	// NamedService returns one service, see FindService.
	NamedService(ctx context.Context, name string) (NamedService, error)

	// Volumes lists the copies of all named volumes, by name. Of each name, the copy that tasks use
	// comes first.
	Volumes(ctx context.Context) ([]VolumeCopy, error)
	// Volume lists the copies of one named volume, or fails with VolumeNotFound.
	Volume(ctx context.Context, name string) ([]VolumeCopy, error)
	// CreateVolume makes a named volume on a node, or has tasks use the one that its engine has already. Tasks that mount it
	// run there. It returns the copies of the volume, and fails with VolumeDiffers if tasks use that of another node.
	// A volume that is lost with all its copies is replaced, but by an empty one only while the jobs that mount it are stopped.
	CreateVolume(ctx context.Context, v VolumeCreation) ([]VolumeCopy, error)
	// RemoveVolume removes a named volume with its data, from one node or, if node is "", from all.
	// It returns the copies that it removed. A node that is away deletes the data when it is back.
	// RemoveVolume fails with VolumeInUse if a job uses the volume.
	RemoveVolume(ctx context.Context, name, node string) ([]VolumeCopy, error)

	// PushImage hands an image that this node's engine has to other nodes, which need no registry for it
	// then. It calls each as they go on, one call at a time, and returns when the last one has ended. If
	// ctx ends, the nodes stop. It fails with ImageNotFound if this node lacks the image.
	PushImage(ctx context.Context, p ImagePush, each func(ImageCopy) error) error

	// Events calls each with events, in the order in which this node learns of them. It
	// returns after the last event that the node has kept. With f.Follow it goes on until ctx
	// ends.
	//
	// A node remembers the events of a day and more on disk, also those of its earlier runs.
	//
	// It begins after the event f.After, or else with the kept events since f.Since. With
	// neither, a followed stream begins with the next event. If events after f.After are
	// missing, the first event is an EventReset. That is always so if f.After is the ID of an
	// event from another node. After one of an earlier run of this node, only a page (f.Limit) goes on
	// without. A stream whose reader is too slow ends with an EventReset. Any
	// other followed stream begins with an EventMark, and has more of them while nothing
	// happens.
	Events(ctx context.Context, f EventFilter, each func(Event) error) error
	// WaitJob waits until a job has reached the goal, or until ctx ends. It returns the job as
	// it is then, and whether it has reached the goal. It fails with JobNotFound if there is no
	// such job and the goal is not GoalGone, and with Invalid if the goal is GoalComplete and
	// the job is a service.
	WaitJob(ctx context.Context, name string, goal Goal) (job Job, reached bool, err error)

	// Nodes lists the members of the cluster that have not left, this node included.
	Nodes(ctx context.Context) ([]Node, error)
	// Node returns a node by id, unique prefix of an id, short id or unique name.
	Node(ctx context.Context, id string) (Node, error)
	// RemoveNode removes a dead node from the cluster. It fails with NodeAlive if the node lives.
	RemoveNode(ctx context.Context, id string) (Node, error)
	// DrainNode moves the tasks of a live node to other nodes. The node takes no tasks until
	// ResumeNode, also after a restart. DrainNode returns at once. The status of the node changes
	// from draining to drained when its last task has gone. A second call replaces d.
	DrainNode(ctx context.Context, id string, d Draining) (Node, error)
	// CordonNode makes a live node take no new tasks until ResumeNode, also after a restart.
	// The node keeps the tasks that it has.
	CordonNode(ctx context.Context, id string) (Node, error)
	// ResumeNode ends the effect of DrainNode, of CordonNode, and of a Leave that is not
	// complete yet.
	ResumeNode(ctx context.Context, id string) (Node, error)
	// LabelNode sets labels of a live node. They survive restarts and take precedence over the
	// labels that the node is started with. A nil value removes the label that was set, so that
	// the one from the start applies again.
	LabelNode(ctx context.Context, id string, change LabelChange) (Node, error)
	// Leave makes this node leave the cluster for good. The node drains, and ends when its last
	// task has gone or, with force, at once. Leave does not wait for that.
	Leave(ctx context.Context, force bool) error

	// Ready returns nil if the node takes requests, or else a NotReady error that says why not.
	Ready(ctx context.Context) error
	// Version describes the program that answers.
	Version(ctx context.Context) (Version, error)
}

// Version describes a build of orch.
type Version struct {
	Version string `json:"version"`
	Wire    [2]int `json:"wire"` // the oldest and the newest version of the protocol between nodes that it speaks
	Go      string `json:"go"`
	OS      string `json:"os"`
	Arch    string `json:"arch"`
	Commit  string `json:"commit"`
}
