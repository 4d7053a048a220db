package enforcer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/isolation"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// The first node of a cluster stores the default before it runs, so no cluster has jobs or members without it. Only the open task network
// proves that a node can filter. To start without waiting for it, the node relies on a prediction, and corrects a wrong one.

// predictionWait is how long the engine may delay a prediction.
const predictionWait = 2 * time.Second

// PredictFilter returns why this node will be unable to filter the traffic of containers, or nil.
func (e *Enforcer) PredictFilter() error { return e.prediction() }

// predictFilter asks the driver for the result of PredictFilter.
func (e *Enforcer) predictFilter() error {
	predictor := e.state.DriverWith[runtime.FilterPredictor]()
	if predictor == nil {
		return nil
	}

	ctx, cancel := context.WithTimeout(e.state.Ctx, predictionWait)
	defer cancel()
	return predictor.PredictFilter(ctx)
}

// StoreDefault stores the isolation setting that follows from the start of this node, if any. It must be called before the node runs.
func (e *Enforcer) StoreDefault() error {
	s := e.state
	_, isLost := s.Config.Dir.Lost()
	isLost = isLost && s.Config.Dir.HasRun() // a first start on a full disk leaves a damaged table, but no cluster
	isOnlyMember := s.Get(func(c *core.Core) bool { return c.Table.Alone() }) && len(s.Config.Seeds) == 0 && !isLost
	if !s.Config.Fresh && !isOnlyMember {
		return nil
	}

	start := isolation.Start{Stored: s.View().Index.Isolation, IsNew: s.Table.Len() == 0, WantsOpen: s.Config.OpenNetworks}
	s.Table.Range(record.JobPrefix, func(gossip.Record) bool {
		start.HadJobs = true
		return false
	})

	var obstacle error
	next, changes := start.Setting(func() bool {
		obstacle = e.PredictFilter()
		return obstacle == nil
	})
	if !changes {
		return nil
	}

	e.isPredicted.Store(next.Isolated && e.driver != nil)
	return e.storeDefault(start.Stored, next, obstacle)
}

// restoreSetting stores the setting again if this node enforces isolation, and its cluster has lost the table on all nodes.
func (e *Enforcer) restoreSetting() {
	if _, isStored := e.state.Table.Get(record.IsolationKey); isStored || !e.policy.Isolated || e.state.Ready() != nil {
		return
	}
	if err := e.storeDefault(record.Isolation{}, record.Isolation{Isolated: true, IsDefault: true}, nil); err != nil {
		e.log.WithError(err).Warn("the cluster has lost its state, and is no longer isolated")
	}
}

// storeDefault replaces the setting old. Obstacle is why this node cannot filter, or nil.
func (e *Enforcer) storeDefault(old, next record.Isolation, obstacle error) error {
	if obstacle != nil {
		e.log.WithError(obstacle).Info("this node cannot filter traffic, so the new cluster is not isolated")
	}

	// A request's stamp is a time. This one is far lower, so that it never overrides a request.
	next.Stamp = core.NewWriter(e.state.ID, e.state.Boot).FirstStamp(old.Stamp.Major + 1)
	rec, err := next.Record(time.Now())
	if err == nil {
		_, err = e.state.Table.Post(0, rec)
	}
	if err != nil {
		return fmt.Errorf("cannot store the network isolation setting: %w", err)
	}

	e.state.CatchUp([]gossip.Record{rec})
	return nil
}

// CheckPrediction makes the cluster a limited one if StoreDefault has isolated it, and this node then turns out to be unable to filter.
// It returns when that is known, or when ctx ends.
func (e *Enforcer) CheckPrediction(ctx context.Context) {
	if !e.isPredicted.Load() {
		return
	}
	defer e.isPredicted.Store(false)

	// The mesh keeps trying to start a gateway for a while, so an early failure proves nothing.
	began := time.Now()
	obstacle := e.driver.CanFilter()
	for errors.Is(obstacle, runtime.ErrNetworkNotOpen) || errors.Is(obstacle, runtime.ErrNoGateway) && time.Since(began) < NetworkWait {
		if !timing.Sleep(ctx, checkEvery) {
			return
		}
		obstacle = e.driver.CanFilter()
	}

	// Jobs that were accepted meanwhile may rely on isolation. They wait, like those of any isolated cluster.
	known := e.state.View().Index
	if obstacle == nil || !known.Isolation.IsDefault || !isolation.NeedsOf(known.Jobs).FitLimitedCluster() {
		return
	}
	if err := e.storeDefault(known.Isolation, record.Isolation{IsDefault: true}, obstacle); err != nil {
		e.log.WithError(err).Warn("this node cannot run containers until the cluster is opened")
	}
	_, _ = e.Enforce(ctx) // clears the fault
}

// AwaitPrediction waits until CheckPrediction has returned, or until ctx ends.
func (e *Enforcer) AwaitPrediction(ctx context.Context) {
	for e.isPredicted.Load() && ctx.Err() == nil {
		timing.Sleep(ctx, checkEvery)
	}
}
