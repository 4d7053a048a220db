package change

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// An Editor builds the records for writes to jobs, secrets and tokens. It writes nothing itself. It is a view of one
// node at one instant, and has to be used before that node's state changes.
type Editor struct {
	Self     api.NodeID
	Name     string // the name of the node
	Version  string // the release of orch on the node
	OwnPorts []int  // the ports on which the agent listens, so that no job may have them
	Writer   record.Writer
	Zones    record.Zones
	Index    *index.Index

	NotReady  error         // why the node accepts no writes yet; nil if it does
	ClockSkew time.Duration // how far the node's clock is from those of the others

	// World returns a read-only view of what the node knows. It is a function, since a view is costly and few writes need one.
	World func(now time.Time) *world.World
}

// checkClock returns an error if this node's clock is too far off to create a job, secret or token. Their incarnation
// numbers are timestamps from that clock.
func (e *Editor) checkClock() error {
	off := e.ClockSkew
	if off <= record.MaxClockSkew {
		return nil
	}
	err := api.Errorf(api.ClockOff, "the clock of node %s differs from the other nodes by %s", e.Name, off.Round(time.Second)).
		WithHint("synchronize the clocks (chrony, systemd-timesyncd), or connect to another node")
	err.RetryAfter = 30 * time.Second
	return err
}
