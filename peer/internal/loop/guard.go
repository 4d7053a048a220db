package loop

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime"
)

// This file carries out the promises and leases that keep two nodes from writing to one volume, see core/guard.go.

// promiseWait is how long a member may take to promise volumes. One that is later is asked again soon.
const promiseWait = 2 * time.Second

// askMembers asks other nodes to promise volumes to this one.
func (p *Loop) askMembers(ctx context.Context, e *effect.RequestLeases) error {
	e.Granted = map[api.NodeID][]string{}
	p.askEach(ctx, e.To, rpc.Question{Op: "promise", Pleas: e.Requests}, func(from api.NodeID, a rpc.Answer) { e.Granted[from] = a.Names })
	return ctx.Err()
}

// askEach asks several nodes the same question at once. It calls take for each that answers in time, one after the other.
func (p *Loop) askEach(ctx context.Context, ids []api.NodeID, q rpc.Question, take func(from api.NodeID, a rpc.Answer)) {
	ctx, cancel := context.WithTimeout(ctx, promiseWait)
	defer cancel()
	var all sync.WaitGroup
	var mu sync.Mutex // held while an answer is taken
	for _, id := range ids {
		all.Go(func() {
			var last rpc.Answer
			err := p.Ask(ctx, id, q, func(a rpc.Answer) error {
				last = a
				return nil
			})
			if err != nil {
				p.Log.WithError(err).WithField("op", q.Op).Debug("a node does not answer")
				return
			}
			mu.Lock()
			defer mu.Unlock()
			take(id, last)
		})
	}
	all.Wait()
}

// promise answers the question whether this node promises volumes to another one. The answer is sent when the records by which it
// was decided are on disk, so that this node still has them if it restarts. If the disk is full, only volumes whose records it has
// are promised.
func (p *Loop) promise(ctx context.Context, from api.NodeID, pleas []effect.LeaseRequest) rpc.Answer {
	p.Lock()
	names := p.Core.Volumes().Grant(from, pleas, time.Now())
	p.Unlock()
	err := p.Replica.Flush(ctx)
	if err != nil && p.Replica.DiskFull() != nil {
		unwritten := func(name string) bool { return p.Replica.Unwritten(record.VolumePrefix + name + "/") }
		names, err = slices.DeleteFunc(names, unwritten), nil
	}
	return rpc.Answer{Names: names, Error: rpc.AsError(err)}
}

// lease gives containers a lease: they end at its time, even if this agent is dead by then.
func (p *Loop) lease(ctx context.Context, e action.Lease) error {
	if d := state.DriverWith[runtime.Leaser](p.State); d != nil {
		return d.Lease(ctx, e.Containers, e.Until)
	}
	return nil
}

// firstLease returns runtime.Spec.Lease for a task.
func (p *Loop) firstLease(l runtime.Labels) func() (time.Time, error) {
	return func() (time.Time, error) {
		p.Lock()
		defer p.Unlock()
		return p.Core.Volumes().FirstLease(l, time.Now())
	}
}
