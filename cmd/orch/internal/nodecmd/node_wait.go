package nodecmd

import (
	"context"
	"maps"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

const (
	visibleTimeout  = 5 * time.Second // covers one repetition of gossip that was lost
	visibleInterval = 50 * time.Millisecond
)

// A nodeWait waits for the effect of a change, given the node as the write returned it.
type nodeWait func(ctx context.Context, c console.Client, written api.Node) error

// untilVisible returns a wait that ends when the connected node shows the change, so that the next
// command sees it too. The changed node has already stored the change, so the wait never fails.
func untilVisible(shows func(seen, written api.Node) bool) nodeWait {
	return func(ctx context.Context, c console.Client, written api.Node) error {
		ctx, cancel := context.WithTimeout(ctx, visibleTimeout)
		defer cancel()

		for ctx.Err() == nil {
			seen, err := c.Node(ctx, string(written.ID))
			if err == nil && shows(seen, written) {
				break
			}
			timing.Sleep(ctx, visibleInterval)
		}
		return nil
	}
}

func showsCordon(seen, _ api.Node) bool { return seen.Cordoned }

func showsLabels(seen, written api.Node) bool { return maps.Equal(seen.Labels, written.Labels) }

func showsDrain(seen, _ api.Node) bool {
	return seen.Status == api.NodeDraining || seen.Status == api.NodeDrained
}

func showsResume(seen, written api.Node) bool { return !seen.Cordoned && !showsDrain(seen, written) }
