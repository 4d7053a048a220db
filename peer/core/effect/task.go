package effect

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// Queue waits until the flow may start a task, which limits the number of concurrent starts. A flow gives up its place when it has started
// its container or has finished.
type Queue struct{}

// Fetch pulls the images that a task needs, so that [Run] needs no registry.
type Fetch struct {
	Driver, Job string
	Spec        runtime.Spec
}

// Join adds the settings to Spec that connect a task to the network on which it reaches its project's services.
type Join struct {
	Job  api.Job
	Spec *runtime.Spec
}

// Unseal decrypts the values of secrets for a task.
type Unseal struct {
	Files  []api.SecretFile
	Sealed []record.SealedValue // the value for each of Files, in the same order

	Opened []runtime.SecretFile
}

// FindWriters lists the containers that orch did not start, and that can write to one of the mounts.
type FindWriters struct {
	Driver string
	Mounts []api.Volume

	Writers []runtime.ForeignWriter
}

// FindChange searches mounts for a file that was created, written or deleted since a time. It fails after [record.DataCheckLimit].
type FindChange struct {
	Driver string
	Mounts []api.Volume
	Since  time.Time

	File string // its container path, or "" if nothing has changed
}

// Run starts a container, with the lease that [volumes.Planner.FirstLease] returns at that instant. Missing images are pulled
// first.
type Run struct {
	Driver, Job string
	Spec        runtime.Spec
	// OtherWriters are nodes on the same engine that must not be running the task when it starts here, because they share its data.
	OtherWriters []api.NodeID

	Container runtime.Container
}

// End stops a container, and kills it after Grace.
type End struct {
	Container action.Container
	Grace     time.Duration
}

// Delete removes an exited container.
type Delete struct{ Container action.Container }

// EndAll stops containers all at once, each within its own stop timeout, and removes them. A node does that when it leaves the
// cluster.
type EndAll struct{ Containers []action.Container }

// List asks the drivers for this node's containers, and passes them to [core.Machine.SetContainers].
type List struct{}

// RunHooks runs commands in a container, in order. It fails as soon as a command exits with a nonzero status or the Within timeout expires.
// The error names the command and includes the end of its output.
type RunHooks struct {
	Container action.Container
	Hooks     []api.Hook
	Within    time.Duration
}
