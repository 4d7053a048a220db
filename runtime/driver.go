package runtime

import (
	"context"
	"errors"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// ErrNotFound is returned for a container that the driver does not have.
var ErrNotFound = errors.New("no such container")

// ErrBusy is returned by Start if a container of the same attempt exists.
var ErrBusy = errors.New("a container already exists for this attempt")

// ErrNoNetworkOwner is returned by Start for a sidecar if the container whose network namespace it is to join does not run.
var ErrNoNetworkOwner = errors.New("cannot join the other task's network: its container is not running")

// ErrNoLease is returned by Start if Spec.Lease has returned it: the node has no lease from a quorum, so the task must not write.
var ErrNoLease = errors.New("the task's node cannot reach enough other nodes")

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
	// copies files and runs nothing; a driver whose tasks have no files of their own refuses that. With e.Signal, it signals the
	// container's main process and runs nothing; an unknown signal is an Invalid error.
	Exec(ctx context.Context, id string, e api.Exec, c api.ExecClient) (api.ExecEnd, error)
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

// A Detacher is a driver, or a socket of a [Gateway], that a process can leave to the next agent without ending.
type Detacher interface {
	// Detach does to it what the end of this process would. It must not be used afterwards.
	Detach() error
}
