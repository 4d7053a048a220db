package node

import (
	"context"
	"maps"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

// visibleTimeout is long enough for a node to repeat a gossip message that was lost.
const visibleTimeout = 5 * time.Second

// A nodeWait waits for the effect of a change, given the node as the write returned it.
type nodeWait func(ctx context.Context, c console.Client, written api.Node) error

// untilVisible returns a wait that ends when the connected node shows the change, so that the next
// command sees it too. The changed node has already stored the change, so a timeout only warns.
func untilVisible(env *console.Env, shows func(seen, written api.Node) bool) nodeWait {
	return func(ctx context.Context, c console.Client, written api.Node) error {
		waiter := console.NewWaiter(env, c, visibleTimeout)
		err := waiter.Poll(ctx, func(ctx context.Context) (bool, error) {
			seen, err := c.Node(ctx, string(written.ID))
			return shows(seen, written), err
		})

		if err != nil && ctx.Err() == nil {
			env.Report().Warnf("node %s has stored the change, but the connected node does not show it yet", written.Name)
		}
		return ctx.Err()
	}
}

func showsCordon(seen, _ api.Node) bool { return seen.Cordoned }

func showsLabels(seen, written api.Node) bool { return maps.Equal(seen.Labels, written.Labels) }

func showsDrain(seen, _ api.Node) bool {
	return seen.Status == api.NodeDraining || seen.Status == api.NodeDrained
}

func showsResume(seen, written api.Node) bool { return !seen.Cordoned && !showsDrain(seen, written) }
