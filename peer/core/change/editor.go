package change

import (
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// An Editor makes the records for writes to jobs, secrets and tokens. It writes nothing itself. It is a view of one node at one
// instant, and has to be used before that node changes.
type Editor struct {
	Self     api.NodeID
	Name     string // of the node
	Version  string // of orch on the node
	OwnPorts []int  // on which the agent listens, so that no job may have them
	Writer   record.Writer
	Zones    record.Zones
	Index    *index.Index

	NotReady error         // why the node accepts no writes yet; nil if it does
	ClockOff time.Duration // how far the node's clock is from those of the others

	// World returns what the node knows. It is a function, since that is costly and few writes need it.
	World func(now time.Time) *world.World
}

// Of returns the change that an action of the node makes to its job.
func Of(a action.Rewrite) Change {
	switch a := a.(type) {
	case action.BecomeAwarder:
		return inherit(a)
	case action.RollBack:
		return rollBack(a)
	case action.BeginRun:
		return beginRun(a)
	case action.ResetTimer:
		return resetTimer(a)
	case action.FollowSecrets:
		return followSecrets(a)
	}
	panic(fmt.Sprintf("no change for the action %T", a))
}
