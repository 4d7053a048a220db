package loop

import (
	"context"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/runtime"
)

// Volumes is the part of the volume manager that the loop uses.
type Volumes interface {
	// MayJoin returns an error while this node must not become a member.
	MayJoin(ctx context.Context) error
	// NoteEngine tells the core the id of a driver's container engine.
	NoteEngine(ctx context.Context, d runtime.VolumeDriver) error
	// Unmounted returns the mount points of task data at which nothing is mounted, for [core.Mounts.SetUnmounted].
	Unmounted() []string
	// MountsBelow returns where file systems are mounted below the directories, for [core.Mounts.SetNested].
	MountsBelow(dirs []string) []string

	// Search asks the nodes for volumes that have no record.
	Search(ctx context.Context, request core.SearchRequest, dry bool) policy.Search
	// AdoptFound has a node record a volume that a search has found there.
	AdoptFound(ctx context.Context, adoption core.Adoption)

	// BidFacts returns the facts about local volumes that the core needs to compute a bid.
	BidFacts(ctx context.Context, call bidding.Call) core.LocalFacts
	// RefuseAward returns a refusal if the awarded tasks must not use their data on this node, and nil otherwise.
	RefuseAward(ctx context.Context, job string, aw bidding.Award) *api.Refusal
	// LostVolumes returns the volumes that are expected for the given slots of a job but are missing from the engine.
	LostVolumes(ctx context.Context, job string, slots []int) []string

	// MayStart returns an error if a task must not write to its data.
	MayStart(ctx context.Context, spec runtime.Spec) error
	// Attach prepares the data of a task just before the task starts. The caller must call done after the start.
	Attach(ctx context.Context, spec *runtime.Spec) (done func(), err error)
	// DropViews removes the snapshots that were pinned for tasks which have since exited.
	DropViews(ctx context.Context)

	// BeginFlow returns a function that executes the volume effects of one flow, and a function to call when the flow has finished. The
	// progress argument creates the progress callback for one effect.
	BeginFlow(progress func() func(api.TaskState, string)) (execute func(context.Context, effect.Effect) error, end func())
}
