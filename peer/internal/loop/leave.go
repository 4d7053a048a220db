package loop

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime"
)

// leaveTimeout is how long it may take to say in gossip that this node leaves.
const leaveTimeout = 5 * time.Second

// Depart carries out the last steps of leaving, after Run and Finish.
func (p *Loop) Depart() {
	p.Lock()
	run := p.carryOutIn(context.Background(), p.Core.Depart())
	p.Unlock()
	run(context.Background())
}

func (w *worker) endAll(ctx context.Context, e effect.EndAll) error {
	errs := make([]error, len(e.Containers))
	var ending sync.WaitGroup
	for i, h := range e.Containers {
		ending.Go(func() {
			d, grace := w.Drivers[h.Driver], time.Duration(h.Labels.StopTimeout)
			ctx, cancel := context.WithTimeout(ctx, grace+state.EngineWait)
			defer cancel()
			err := d.Stop(ctx, h.ID, grace)
			if err == nil {
				err = d.Remove(ctx, h.ID)
			}
			if err != nil && !errors.Is(err, runtime.ErrNotFound) {
				errs[i] = fmt.Errorf("%s: %w", h.Labels.Task(), err)
			}
		})
	}
	ending.Wait()
	return errors.Join(errs...)
}

func (w *worker) withdraw(ctx context.Context) error {
	telling, cancel := context.WithTimeout(ctx, leaveTimeout)
	defer cancel()
	err := w.Membership.Leave(telling)
	if err != nil {
		err = fmt.Errorf("the others may not have heard of it: %w", err)
	}
	ctx, cancel = context.WithTimeout(ctx, state.EngineWait)
	defer cancel()
	w.dropViews(ctx)
	if d := state.DriverWith[runtime.NetworkDriver](w.State); d != nil {
		if left := d.RemoveNetwork(ctx); left != nil {
			err = errors.Join(err, fmt.Errorf("the network of the tasks is left behind: %w", left))
		}
	}
	return err
}

// SayGoodbye tells everyone that this node stops and means to be back.
func (p *Loop) SayGoodbye() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	var wg sync.WaitGroup
	for _, id := range p.Core.Alive() {
		wg.Go(func() {
			err := p.Tell(ctx, api.NodeID(id), rpc.Question{Op: "bye", For: restartGrace, Boot: p.Boot})
			if err != nil {
				p.Log.WithError(err).Debug("goodbye was not heard")
			}
		})
	}
	wg.Wait()
}
