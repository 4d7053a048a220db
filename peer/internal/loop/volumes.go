package loop

import (
	"context"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/runtime"
)

// Volumes is what the loop needs of the part of the node that looks after the data of tasks.
type Volumes interface {
	// MayJoin returns an error while this node must not become a member.
	MayJoin(ctx context.Context) error
	// NoteEngine tells the core the id of a driver's container engine.
	NoteEngine(ctx context.Context, d runtime.VolumeDriver) error
	// Unmounted returns the argument of [core.Mounts.SetUnmounted].
	Unmounted() []string

	// BidFacts returns those facts for a bid that are about data.
	BidFacts(ctx context.Context, call bidding.Call) core.LocalFacts
	// RefuseAward says why the tasks of an award must not have their data here, or returns nil.
	RefuseAward(ctx context.Context, job string, aw bidding.Award) *api.Refusal
	// LostVolumes returns the volumes that the engine should have for slots of a job, and does not.
	LostVolumes(ctx context.Context, job string, slots []int) []string

	// MayStart returns an error if a task must not write to its data.
	MayStart(ctx context.Context, spec runtime.Spec) error
	// Attach makes the data of a task ready right before its start, after which the caller must call done.
	Attach(ctx context.Context, spec *runtime.Spec) (done func(), err error)
	// DropViews removes what was kept for tasks that have ended.
	DropViews(ctx context.Context)

	// BeginFlow returns the function that executes those effects of one flow which the loop does not know, and one to
	// call when the flow has ended. Progress creates the progress callback for one effect.
	BeginFlow(progress func() func(api.TaskState, string)) (execute func(context.Context, effect.Effect) error, end func())
}
