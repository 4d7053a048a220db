package requests

import (
	"context"

	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// jobConditions returns what only this node knows to be wrong with jobs and data, for its report. It is called every few seconds, by one
// goroutine at a time, and has to return at once.
func (rq *Requests) jobConditions(context.Context, *world.World) []alerts.Condition { return nil }
