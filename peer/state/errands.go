package state

import (
	"context"
	"errors"

	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/flow"
)

// An Executor is the loop, as the parts of a node see it that are made before it.
type Executor interface {
	// RunFlow calls start with the core locked, and runs the flow that it returns, if any, to its end.
	RunFlow(ctx context.Context, start func(*core.Core) *flow.Flow)
	// PrepareJob fetches the images of a job, so that its tasks will start at once.
	PrepareJob(ctx context.Context, job string) error
	// ListContainers tells the core which containers there are.
	ListContainers(ctx context.Context)
}

// ErrStopping says that something was not done since the node is stopping.
var ErrStopping = errors.New("the node is stopping")

// AskLoop has the loop call errand, beside its ticks, and returns the result. It also fails if ctx or the node ends
// before the loop has begun with that.
func (s *State) AskLoop(ctx context.Context, errand func(Executor) error) error {
	result := make(chan error, 1)
	select {
	case s.Errands <- func(loop Executor) { result <- errand(loop) }:
		return <-result
	case <-ctx.Done():
		return ctx.Err()
	case <-s.Ctx.Done():
		return ErrStopping
	}
}
