package world

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
)

// Ready is like [core.Core.Ready].
func (w *World) Ready() error { return NotReadyError(w.NodeName, w.NotReady) }

func NotReadyError(node string, why *reason.Reason) error {
	if why == nil {
		return nil
	}
	e := api.Errorf(api.NotReady, "node %s is not ready: %s", node, why)
	e.RetryAfter = time.Second
	return e
}
