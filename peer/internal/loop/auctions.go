package loop

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/bidding/auctions"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
)

// openAuctions creates the auctioneer, and begins to answer those of other nodes.
func (l *Loop) openAuctions() {
	handlers := auctions.Handlers{Bid: l.bid, Award: l.award}
	l.Auctioneer = auctions.New(auctions.Config{
		Host: l.state.RPC.Host, Self: l.state.ID, Boot: l.state.Boot, Name: l.cfg.Name, Local: handlers, BeforeSend: l.beforeAward,
		Settle: l.settle, Alive: l.mayAnswer,
		VersionsOf: l.protocolsOf, Log: l.log,
	})
	l.auctions = auctions.Serve(l.state.RPC.Host, handlers, l.log)
}

// mayAnswer reports whether it is still worth waiting for a node's answer to an award.
func (l *Loop) mayAnswer(id api.NodeID) bool {
	return state.Get(l.state, func(c *core.Core) bool { return c.Peers.IsResponsive(id, time.Now()) })
}

// protocolsOf returns the protocol versions that a node speaks, as it says in gossip.
func (l *Loop) protocolsOf(id api.NodeID) wire.Versions {
	if w, ok := l.state.Membership.VersionsOf(string(id)); ok {
		return w
	}
	return wire.SupportedVersions()
}

// beginAuction prepares an auction of slots, and returns the function that holds it, or nil if it cannot be held now.
func (l *Loop) beginAuction(c *core.Core, w *world.World, a action.Auction) func(context.Context) {
	lot, ok := c.Auctioneer.BeginAuction(a, w.Now)
	if !ok {
		return nil // the next tick asks again
	}

	l.state.Tracker(c).TimeRepairs(w, a)
	return func(ctx context.Context) {
		began := time.Now()
		result, _ := l.Auctioneer.Hold(ctx, lot)
		l.state.Metrics.Auctioned(time.Since(began), len(a.Slots), result)

		followUp := func(context.Context) {}
		l.update(func(c *core.Core) {
			if f := c.Auctioneer.EndAuction(a, lot.ID, result, time.Now()); f != nil {
				followUp = l.startFlow(f)
			}
		})
		followUp(ctx)
	}
}

// serveRelease gives up a slot of this node, or passes the request on to the owner of the slot.
func (l *Loop) serveRelease(ctx context.Context, req rpc.ReleaseRequest) (rpc.Empty, error) {
	if to := req.Owner; to != "" {
		req.Owner = ""
		return rpc.Release.Call(ctx, l.state.RPC, to, req)
	}

	r := action.Release{Key: record.SlotKey{Job: req.Job, Incarnation: req.Incarnation, Slot: req.Slot}, Epoch: req.Epoch, Job: req.Stamp}
	l.state.Update(func(c *core.Core) { c.Tasks.Release(r, time.Now()) })
	l.state.Wake()
	return rpc.Empty{}, nil
}

// beginRewrite returns the function that stores a change of a job which the core has decided, such as a rollback. The scheduler leaves
// the job alone until then.
func (l *Loop) beginRewrite(c *core.Core, a action.Rewrite) func(context.Context) {
	ch := change.Of(a)
	done := c.Auctioneer.HoldJob(ch.Name)
	return func(ctx context.Context) {
		if _, err := l.state.WriteJob(ctx, ch); err != nil {
			l.log.WithError(err).WithField("action", a.String()).Warn("failed to update a job, trying again")
		}
		l.state.Update(func(*core.Core) { done() })
	}
}

// serveCoordinates reports whether this node coordinates a job. If the core is too busy to respond in time, it reports true, because a
// second coordinator would only add load. The watchdog handles a core that is stuck.
func (l *Loop) serveCoordinates(_ context.Context, req rpc.JobRequest) (resp rpc.CoordinatesResponse, _ error) {
	deadline := time.Now().Add(rpc.Timeout / 2)
	retry := time.NewTicker(rpc.Timeout / 100)
	defer retry.Stop()

	for !l.state.TryRead(func(c *core.Core) { resp.Coordinates = c.Auctioneer.Coordinates(req.Job, req.Incarnation, time.Now()) }) {
		if time.Now().After(deadline) {
			return rpc.CoordinatesResponse{Coordinates: true}, nil
		}
		<-retry.C
	}
	return resp, nil
}

// beforeAward returns the award to send to a node, or a refusal. An award of at-most-once tasks is first stored on enough disks.
func (l *Loop) beforeAward(ctx context.Context, to api.NodeID, aw bidding.Award) (bidding.Award, *api.Refusal) {
	var (
		refusal    *api.Refusal
		job        string
		atMostOnce bool
		keys       []string
	)
	l.state.Update(func(c *core.Core) {
		aw, refusal = c.Auctioneer.AwardToSend(to, aw)
		job, atMostOnce = c.Auctioneer.AwardsOnce(aw)
	})
	if refusal != nil || !atMostOnce {
		return aw, refusal
	}

	if refusal := l.awaitDisks(ctx, record.JobKey(job)); refusal != nil {
		return aw, refusal // and write no note that the other nodes would not get
	}

	// The note must outlive this node, or the next coordinator could award the task again.
	l.state.Update(func(c *core.Core) { aw, keys, refusal = c.Auctioneer.NoteAward(to, aw, time.Now()) })
	if refusal == nil {
		// If this fails, the node that was to get the award declines it after a while.
		refusal = l.awaitDisks(ctx, keys...)
	}
	return aw, refusal
}

// awaitDisks waits until the records of these keys are on as many disks as an award needs. It
// returns a refusal if there are too few.
func (l *Loop) awaitDisks(ctx context.Context, keys ...string) *api.Refusal {
	wanted := state.Get(l.state, func(c *core.Core) int { return c.Peers.AwardDisks(time.Now()) })
	ack, err := l.state.Table.CountDisks(ctx, wanted, keys...)
	if err == nil && ack.Disks >= wanted {
		return nil
	}

	return &api.Refusal{
		Code: bidding.CodeTooFewDisks, Retry: bidding.RetryAfter, After: api.Duration(time.Second),
		Reason: fmt.Sprintf("the task runs at most once, so %d nodes must record its placement, but only %d did; "+
			"to run a command in a running task, use orch exec; to remove a node that is permanently down, use orch node rm",
			wanted, ack.Disks),
	}
}

// settle merges the records in a node's answer to an award into the table, and returns what they say about each slot.
func (l *Loop) settle(_ context.Context, from api.NodeID, aw bidding.Award, ans bidding.Answer) (outcomes []bidding.Outcome) {
	if pid, err := l.state.RPC.PeerID(from); err == nil && from != l.state.ID {
		recs := core.AnswerRecords(ans)
		l.state.Table.ReceiveAsync(pid, recs...) // if they are not accepted, the next sync brings them
		l.state.CatchUp(recs)
	}
	l.state.Update(func(c *core.Core) { outcomes = c.Auctioneer.Outcomes(from, aw, ans, time.Now()) })
	return outcomes
}

// bid answers a call for bids.
func (l *Loop) bid(ctx context.Context, from api.NodeID, call bidding.Call) (bid bidding.Bid) {
	d := l.state.Drivers[call.Job.Driver]

	// These facts may come from the engine, so they are found before the core is locked.
	lacksImage := func(image string) bool { return !d.HasImage(image) }
	facts := l.volumes.BidFacts(ctx, call)
	facts.Image = d != nil && !slices.ContainsFunc(call.Job.Images(), lacksImage)
	if len(call.Job.Ports) > 0 {
		l.lookUpAddresses()
	}

	l.state.Metrics.Bids.Inc()
	l.state.Update(func(c *core.Core) { bid = c.Bidder.Bid(from, call, facts, time.Now()) })
	return bid
}

// award decides an award, writes to disk what it accepts, and answers with this node's records.
func (l *Loop) award(ctx context.Context, from api.NodeID, aw bidding.Award) (answer bidding.Answer) {
	job, refusal := l.mergeAward(from, aw)
	name := strings.TrimPrefix(job.Key, record.JobPrefix)
	if refusal == nil {
		refusal = l.volumes.RefuseAward(ctx, name, aw)
	}

	refusals := core.RefuseAll(aw, refusal)
	if refusal == nil {
		l.prepareFor(aw, job)
		if l.hasPorts(name) {
			l.lookUpAddresses()
		}

		lost := l.volumes.LostVolumes(ctx, name, awardedSlots(aw))
		var recs []gossip.Record
		l.update(func(c *core.Core) { recs, refusals = c.Bidder.Accept(from, aw, job, lost, time.Now()) })
		l.storeAccepted(ctx, recs)
	}

	l.state.Metrics.Awarded(refusals)
	l.state.Update(func(c *core.Core) { answer = c.Bidder.Answer(aw, job, refusals, time.Now()) })
	return answer
}

// hasPorts reports whether a job publishes ports.
func (l *Loop) hasPorts(job string) bool {
	return state.Get(l.state, func(c *core.Core) bool {
		j := c.Table.Job(job)
		return j != nil && len(j.Spec.Ports) > 0
	})
}

func awardedSlots(aw bidding.Award) (slots []int) {
	for _, s := range aw.Slots {
		slots = append(slots, s.Slot)
	}
	return slots
}

// mergeAward merges the records of an award into the table, and returns the job's record. It accepts records only from nodes that have
// synced with this node.
func (l *Loop) mergeAward(from api.NodeID, aw bidding.Award) (job gossip.Record, refusal *api.Refusal) {
	recs, refusal := core.AwardRecords(aw, state.Zone)
	if len(recs) == 0 {
		return gossip.Record{}, refusal
	}
	if refusal != nil || from == l.state.ID {
		return recs[0], refusal
	}

	pid, err := l.state.RPC.PeerID(from)
	if err != nil || aw.Unsynced || !l.state.Table.ReceiveAsync(pid, recs...) {
		return recs[0], core.NotSynced()
	}

	l.state.CatchUp(recs)
	return recs[0], nil
}

// storeAccepted writes the records of accepted slots to disk, in one write if possible. It does so even if the auctioneer no longer
// waits, since this node will start the tasks.
func (l *Loop) storeAccepted(ctx context.Context, recs []gossip.Record) {
	if len(recs) == 0 {
		return
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), state.WriteWait)
	defer cancel()

	delay := state.Get(l.state, func(c *core.Core) time.Duration { return c.SendDelay(recs...) })
	onDisk, err := l.state.Table.Post(delay, recs...)
	if err == nil {
		err = onDisk(ctx)
	}

	batchRejected := errors.Is(err, gossip.ErrStale) || errors.Is(err, gossip.ErrNotKept) || errors.Is(err, gossip.ErrFull)
	if batchRejected {
		for _, r := range recs { // one by one, so that a stale record does not hold up the others
			l.state.HandlePutError(r, l.state.Table.Put(ctx, r))
		}
	} else if err != nil {
		l.log.WithError(err).Warn("failed to store an accepted award")
	}

	l.state.Wake()
}

// prepareWait is how long an award waits for the image of its tasks. An image that is already on
// this machine is found in that time, so that the award need not be repeated.
const prepareWait = 300 * time.Millisecond

// prepareFor begins to fetch the image that an award needs, and waits for it, but no longer than
// prepareWait.
func (l *Loop) prepareFor(aw bidding.Award, job gossip.Record) {
	var done chan struct{}
	l.update(func(c *core.Core) {
		f := c.Prefetcher.Prepare(aw, job, time.Now())
		if f == nil {
			return
		}

		run := l.startFlow(f)
		done = make(chan struct{})
		l.queued = append(l.queued, func(ctx context.Context) {
			defer close(done)
			run(ctx)
		})
	})
	if done == nil {
		return
	}

	l.state.Wake()
	timeout := time.NewTimer(prepareWait)
	defer timeout.Stop()
	select {
	case <-done:
	case <-timeout.C:
	}
}

// dryAuction holds an auction that awards nothing, to find out which nodes would take slots.
func (l *Loop) dryAuction(ctx context.Context, e *effect.DryAuction) error {
	e.Result, _ = l.Auctioneer.Hold(ctx, e.Lot)
	return ctx.Err()
}
