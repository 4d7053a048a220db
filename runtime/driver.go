// Package runtime runs tasks on this machine. A [Driver] is one way to do so: the packages
// docker, process and fake below this one each have one. This package has what drivers promise,
// what they share, and the rule for restarting a task in place ([AfterExit]). Package health
// makes health checks for them.
//
// These promises let the agent be killed, upgraded or cut off at any time without harm to
// its tasks:
//
//   - A driver keeps no state that it could not read back from the machine. The tasks go on
//     when the agent ends, and the next agent finds them with List.
//   - Labels stay with a container as long as it exists, and say which attempt of which
//     task it is. If the table of a node was lost, they tell as much as its records did.
//   - A driver touches only containers with labels of its own cluster and node. The one
//     exception is [Reaper], for nodes that share a machine.
//   - A driver says that a container is gone only if the engine says so. An engine that
//     does not answer is an error. Otherwise a task could be started again elsewhere while
//     its old instance still runs.
package runtime

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// Labels identify a container, and are stored with it: they say which attempt of which task it is, and on which node. Boot,
// TemplateHash, LockFile and the fields after it are for the agent that finds the container later.
type Labels struct {
	Cluster      string        `json:"cluster"`
	Job          string        `json:"job"`
	Incarnation  int64         `json:"life"` // tells apart jobs that had the same name
	Slot         int           `json:"slot"`
	Epoch        uint64        `json:"epoch"`
	Node         api.NodeID    `json:"node"`
	Boot         string        `json:"boot"` // the run of the agent that started the container
	TemplateHash string        `json:"template_hash"`
	LockFile     string        `json:"lock"`      // the path of a file that Node's agent keeps locked while it runs
	Resources    api.Resources `json:"resources"` // what the task reserves on the node
	Ports        []api.Port    `json:"ports"`     // the published ports, with their host addresses
	StopTimeout  api.Duration  `json:"stop_timeout"`
}

// Task returns the ID of the attempt that has these labels, which prints as "web.3@2".
func (l Labels) Task() api.TaskID { return api.TaskID{Job: l.Job, Index: l.Slot, Epoch: l.Epoch} }

// Check fails unless l can be the labels of a task, whoever wrote them.
func (l Labels) Check() error {
	if !api.ValidJobName(l.Job) {
		return fmt.Errorf("%.80q is not a job name", l.Job)
	}
	if l.Slot < 0 || l.Incarnation < 0 {
		return fmt.Errorf("slot %d of life %d is not a task", l.Slot, l.Incarnation)
	}
	return nil
}

// Spec is all that a driver needs to start one attempt of a task.
type Spec struct {
	Labels  Labels
	Image   string
	Pull    string // "missing", "always", "never"
	Command []string
	Env     map[string]string // the job's variables, and those that start with ORCH_
	Limits  api.Resources     // the limits of CPU and memory; zero means no limit
	Access  api.Access        // special rights on the node
	Options api.ContainerOptions
	Check   api.Healthcheck // the health check; if it is zero, that of the image applies
	Project string          // the Compose project to which the job belongs, or ""
	// Priority is that of the job. It biases whom the kernel kills for memory, see [OOMScoreAdj].
	Priority int
	// DNS is the address of the gateway that answers the task's DNS queries. The task is in the
	// network of OpenNetwork then. The zero value leaves both as the engine has them.
	DNS netip.Addr
	// Services are the names that the task finds by DNS and must reach without an HTTP proxy. ".shop" stands for all names that end with
	// it.
	Services []string
	// Keep makes the task's next container inherit the volumes that this one gets for the VOLUME paths of its image, except those at or
	// below the directories in Scratch. The next container must not start until this one has ended.
	Keep    bool
	Scratch []string
	// Anonymous has the anonymous volumes that the task mounts whatever its image declares. Access may have them too, by name.
	Anonymous []AnonymousMount
	// Inherited has, by path, the volumes that the task gets in place of new ones, as after they were sent from another node.
	Inherited map[string]string
	// Writes says that the task writes to data other than unnamed volumes. A container with any data gets the hostname of its
	// predecessor.
	Writes bool
	// Since is the first epoch since which all attempts of the task have been on this node. Unnamed volumes of earlier attempts are out
	// of date, and are not inherited.
	Since uint64
	// KeepEmpty lists the named volumes that must not get the files which the image has at their targets.
	KeepEmpty []string
	// Again is the ID of an exited container of an earlier attempt, or "". If the driver still has that container and can reuse it, it
	// restarts that one in place of creating a new one.
	Again string
	// Network is, for a sidecar, the ID of its network owner: the container whose network namespace it joins because Options.NetworkMode
	// names a job. An exited container that has joined another owner is replaced, and not restarted.
	Network string
	// View makes read-only views of the volume replicas that the task mounts, and returns their directories by volume name. A driver
	// calls it right before the start, when no container of the attempt runs. It is nil if the task mounts no replica.
	View func(context.Context) (map[string]string, error)
	// Lease returns the end of the container's first lease, or the zero time if it needs none. A [Leaser] calls it right before the
	// start, and does not start the container if it fails. It may be nil.
	Lease func() (until time.Time, err error)
	// Secrets are files that the task gets. Their values must not be stored on a disk or written to a log.
	Secrets []SecretFile
}

// SecretFile is a file in a task with a secret value.
type SecretFile struct {
	Path     string
	UID, GID int
	Mode     int // permissions
	Writable bool
	Value    []byte
}

// State is the state of a container, as its engine has it.
type State string

// States of a container. A container that is gone is not listed.
const (
	Created State = "created" // not started yet, or just starting
	Running State = "running"
	Exited  State = "exited"
)

// Proof says how far the labels of a container can be trusted. An engine gives each
// container the labels of its image, and an image can be made from a container. So any
// container may have a copy of another one's labels.
type Proof string

const (
	// Proven labels were signed by their node for this container, or are stored where
	// nobody else writes.
	Proven Proof = ""
	// Unsigned labels have no signature, as in version 0.1.0, but fit the container's
	// name.
	Unsigned Proof = "unsigned"
	// Copied labels do not fit the container's name, or were signed for another container.
	Copied Proof = "copied"
)

// Container is one started attempt, as its engine sees it.
type Container struct {
	ID         string // given by the engine; it never changes
	Labels     Labels
	Proof      Proof // how far Labels can be trusted
	State      State
	PID        int // 0 if there is no process
	StartedAt  time.Time
	FinishedAt time.Time // zero unless Exited
	ExitCode   int       // -1 if it is not known
	OOM        bool      // it ended because it ran out of memory
	// Interrupted reports that the container may have been stopped before its work was
	// done, although no agent stopped it. No agent saw it end, and since then the engine or
	// the machine has restarted, or it had got a signal to end. Many programs exit with 0
	// in that case, so the exit code says nothing.
	Interrupted bool
	Reason      string // why it ended badly, such as "killed by signal 9"; Paused for a paused one

	Address netip.Addr // its address in the network of OpenNetwork; zero if it is not in that network
	Listens []uint16   // the TCP ports on which it listens at Address, sorted; nil if they are not known
	// OnDefaultBridge reports that the container runs in the engine's default network, since that of OpenNetwork was missing when it
	// started. No filter applies to it.
	OnDefaultBridge bool

	Network string // identifies its network namespace while it runs: containers with the same value share one; "" if not known

	Kept      []string         // the VOLUME paths of the image at which the task's next container inherits a volume, sorted
	Anonymous []AnonymousMount // all anonymous volumes that outlive the container, sorted by path

	Health       Health // set only while the container is Running
	HealthReport string // the output of its last check if that failed; if Health is empty, why it cannot be checked
}

// Health is what the health checks of a container say. Without checks it is empty.
type Health string

// The states of health. A container is starting until a check has passed, or too many have failed.
const (
	HealthStarting Health = "starting"
	Healthy        Health = "healthy"
	Unhealthy      Health = "unhealthy"
)

// Paused is the Reason of a Running container that was paused.
const Paused = "paused"

// ExitReason returns the Reason for an exit code: "killed by signal 9" for 137, and "" for codes
// that stand for no signal. A program can also exit with such a code by itself, as a shell does
// whose command was killed.
func ExitReason(code int) string {
	const firstSignal, lastSignal = 128 + 1, 128 + 64
	if code < firstSignal || code > lastSignal {
		return ""
	}
	return fmt.Sprintf("killed by signal %d", code-128)
}

// ErrNotFound is returned for a container that the driver does not have.
var ErrNotFound = errors.New("no such container")

// ErrBusy is returned by Start if a container of the same attempt exists.
var ErrBusy = errors.New("a container of this attempt exists")

// ErrNoNetworkOwner is returned by Start for a sidecar if the container whose network namespace it is to join does not run.
var ErrNoNetworkOwner = errors.New("the container whose network it uses does not run")

// ErrNoLease is returned by Start if Spec.Lease has returned it: the node has no lease from a quorum, so the task must not write.
var ErrNoLease = errors.New("its node does not reach enough other machines")

// ErrNoPlatform is returned by Start and Prepare if the registry has the image, but not for the
// platform of this machine.
var ErrNoPlatform = errors.New("the image does not exist for the platform of this node")

// ErrLeftRunning is wrapped by the error of Exec if the command goes on although its client is gone.
var ErrLeftRunning = errors.New("the command was left running")

// Driver starts, stops and lists containers. Its methods are safe for concurrent use and
// return when ctx ends. What they had begun by then shows in List.
type Driver interface {
	// Name is the driver's name in a job, such as "process".
	Name() string
	// Check fails if the driver cannot start anything now. It gives up by itself if the
	// engine does not answer.
	Check(ctx context.Context) error
	// HasImage reports whether image need not be pulled. Drivers without images return
	// true.
	HasImage(image string) bool
	// Prepare fetches the image for Start, so that an old instance need not stop for one that
	// cannot start. It calls progress as Start does. If Pull is "missing" or "never", Start
	// needs no registry after it.
	Prepare(ctx context.Context, spec Spec, progress func(state api.TaskState, detail string)) error
	// Local reports whether the data at path, which a task mounts, is on this machine
	// alone. It is not if path is on a network file system, or a socket. If the driver
	// cannot tell, it returns true.
	Local(ctx context.Context, path string) bool
	// Start starts one attempt and returns when it runs, or has already ended. While it
	// pulls an image it calls progress with Pulling, possibly often. It fails with ErrBusy
	// if there is a container with the same job, incarnation, slot and epoch, unless that has
	// exited: then that one starts again, with its ID, its files and all that it was made of.
	// After an error nothing of the attempt is left, except a container that had exited before.
	Start(ctx context.Context, spec Spec, progress func(state api.TaskState, detail string)) (Container, error)
	// Stop asks the container to end, kills it after grace, and returns when it has ended.
	// The container is then Exited, and still has its logs. It is no error if it had exited
	// before. If there is no such container, Stop returns ErrNotFound.
	Stop(ctx context.Context, id string, grace time.Duration) error
	// Remove deletes an exited container and its logs. It fails if the container runs.
	Remove(ctx context.Context, id string) error
	// List returns all containers of the cluster whose labels name this node, sorted by ID.
	// That includes exited ones, and those that an earlier agent has started. The caller
	// decides by Proof which of them it takes for its own.
	List(ctx context.Context) ([]Container, error)
	// Watch calls changed after a container may have changed its state or health, until ctx
	// ends, and then returns nil. It may call it without need, and from any goroutine, so
	// changed must not block. After an error there are no more calls. Health checks that no
	// engine makes are made only while Watch runs.
	Watch(ctx context.Context, changed func()) error
	// Logs calls each for the lines of a container, oldest first, as api.Service.Logs does.
	// It fills only Time, Stream, Line and Partial. With Follow it returns when the
	// container has ended and all lines are read.
	Logs(ctx context.Context, id string, o api.LogOptions, each func(api.LogLine) error) error
	// Exec runs a command in a running container, and returns how it ended once c has all of
	// its output. If the command cannot be run, that is no error: the exit code is 126 or 127,
	// and there is a Reason. Without a running container, Exec returns ErrNotFound.
	//
	// When ctx ends, Exec ends the command and all processes in its session, and returns. If an
	// engine leaves it running, the error is ErrLeftRunning.
	//
	// With e.Detach, Exec returns once the command has started, which then ends with its container at the latest. With e.Archive, it
	// copies files and runs nothing; a driver whose tasks have no files of their own refuses that.
	Exec(ctx context.Context, id string, e api.Exec, c api.ExecClient) (api.ExecEnd, error)
}

// Volume is what an engine has recorded about a named volume.
type Volume struct {
	Made   int64 // the volume's incarnation, as given to the MakeVolume that created it; 0 if orch has not made it
	Shared bool  // its data is on the network, so every node can reach it

	Driver  string // the Docker volume driver; "" stands for "local"
	Options map[string]string
}

// VolumeDriver is a Driver whose tasks can have named volumes.
type VolumeDriver interface {
	Driver
	// EngineID returns the random id that orch has given the engine. An engine without one gets
	// known, or a new one if that is "".
	EngineID(ctx context.Context, known string) (string, error)
	// MakeVolume creates a named volume with the incarnation made, unless the engine has one of that name. It returns the volume that
	// the engine has then.
	MakeVolume(ctx context.Context, v api.Volume, made int64) (Volume, error)
	// LostVolumes returns those of the names that the engine has no volume of, or one that tasks
	// must not use.
	LostVolumes(ctx context.Context, names []string) ([]string, error)
	// RemoveVolume deletes the named volume if made is its incarnation. It does nothing if
	// there is none, and fails if a container has it.
	RemoveVolume(ctx context.Context, name string, made int64) error
	// TaskVolumes lists the unnamed volumes of the tasks of this node, sorted by name, also of those that are gone.
	TaskVolumes(ctx context.Context) ([]TaskVolume, error)
	// RemoveTaskVolume deletes a volume that TaskVolumes lists, with the exited containers that mount it. It fails if a running
	// container mounts it.
	RemoveTaskVolume(ctx context.Context, name string) error
}

// MountDriver is a Driver whose tasks can have directories of the machine.
type MountDriver interface {
	Driver
	// MountPoint returns where the file system is mounted that has the directory, or "" if that does not become
	// known soon.
	MountPoint(ctx context.Context, dir string) string
	// IsMounted reports whether a file system is mounted at a directory. It does not wait for that file system.
	IsMounted(dir string) bool
}

// ComposeDriver is a Driver whose engine can have containers of docker compose besides those of tasks.
type ComposeDriver interface {
	Driver
	// ComposeContainers lists the containers of docker compose that run, or that the engine starts again
	// when it restarts, by name. It gives up by itself if the engine does not answer soon.
	ComposeContainers(ctx context.Context) ([]api.ComposeContainer, error)
}

// Reaper is a Driver that can see tasks of other nodes, as when several agents share a
// machine. If the agent of such a sibling is gone for good, another one can clean up after
// it.
type Reaper interface {
	Driver
	// Siblings lists the containers whose labels name this cluster and another node. None
	// of them has Copied labels. Exited ones are included if the driver can see them.
	Siblings(ctx context.Context) ([]Container, error)
	// Reap kills and removes a container of another node. When it returns nil, the
	// container is gone.
	Reap(ctx context.Context, c Container) error
}
