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

// openAuctions creates this node's auctioneer, and starts serving calls for bids and awards from other nodes.
func (l *Loop) openAuctions() {
	handlers := auctions.Handlers{Bid: l.bid, Award: l.award}
	l.Auctioneer = auctions.New(auctions.Config{
		Host: l.state.RPC.Host, Self: l.state.ID, Boot: l.state.Boot, Name: l.cfg.Name, Local: handlers, BeforeSend: l.beforeAward,
		Settle: l.handleAwardAnswer, Alive: l.mayAnswer,
		VersionsOf: l.protocolsOf, Log: l.log,
	})
	l.auctions = auctions.Serve(l.state.RPC.Host, handlers, l.log)
}

// mayAnswer reports whether it is still worth waiting for a node's answer to an award.
func (l *Loop) mayAnswer(id api.NodeID) bool {
	return state.Get(l.state, func(c *core.Core) bool { return c.Peers.IsResponsive(id, time.Now()) })
}

// protocolsOf returns the protocol versions that a node advertises in gossip. If they are unknown, it assumes this node's own versions.
func (l *Loop) protocolsOf(id api.NodeID) wire.Versions {
	if versions, ok := l.state.Membership.VersionsOf(string(id)); ok {
		return versions
	}
	return wire.SupportedVersions()
}

// beginAuction prepares an auction, in which nodes bid for the slots of a job. It returns a function that holds the auction and reports the
// result to the core, or nil if the auction cannot start now. The caller must run that function outside the core's lock.
func (l *Loop) beginAuction(c *core.Core, w *world.World, auction action.Auction) func(context.Context) {
	lot, ok := c.Auctioneer.BeginAuction(auction, w.Now)
	if !ok {
		return nil // the next tick asks again
	}

	l.state.Tracker(c).TimeRepairs(w, auction)
	return func(ctx context.Context) {
		began := time.Now()
		result, _ := l.Auctioneer.Hold(ctx, lot)
		l.state.Metrics.Auctioned(time.Since(began), len(auction.Slots), result)

		// The result may require more work, which has to run after the lock is released.
		followUp := func(context.Context) {}
		l.update(func(c *core.Core) {
			if f := c.Auctioneer.EndAuction(auction, lot.ID, result, time.Now()); f != nil {
				followUp = l.startFlow(f)
			}
		})
		followUp(ctx)
	}
}

// serveRelease handles a request to give up a slot. If the request names an owner, this node only relays it to that owner. Otherwise this
// node releases the slot itself.
func (l *Loop) serveRelease(ctx context.Context, req rpc.ReleaseRequest) (rpc.Empty, error) {
	if owner := req.Owner; owner != "" {
		req.Owner = ""
		return rpc.Release.Call(ctx, l.state.RPC, owner, req)
	}

	release := action.Release{
		Key: record.SlotKey{Job: req.Job, Incarnation: req.Incarnation, Slot: req.Slot}, Epoch: req.Epoch, Job: req.Stamp,
	}
	l.state.Update(func(c *core.Core) { c.Tasks.Release(release, time.Now()) })
	l.state.Wake()
	return rpc.Empty{}, nil
}

// beginRewrite returns a function that stores a job change which the core has decided on, such as a rollback. The scheduler skips the job
// until that function has finished.
func (l *Loop) beginRewrite(c *core.Core, rewrite action.Rewrite) func(context.Context) {
	jobChange := change.Of(rewrite)
	releaseJob := c.Auctioneer.HoldJob(jobChange.Name)
	return func(ctx context.Context) {
		if _, err := l.state.WriteJob(ctx, jobChange); err != nil {
			l.log.WithError(err).WithField("action", rewrite.String()).Warn("failed to update a job, trying again")
		}
		l.state.Update(func(*core.Core) { releaseJob() })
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

// beforeAward prepares an award, the message that assigns slots to the winner of an auction. It returns the award to send, or a refusal if
// the award must not be sent. For tasks that run at most once, it first records the award on the disks of enough nodes.
func (l *Loop) beforeAward(ctx context.Context, winner api.NodeID, award bidding.Award) (bidding.Award, *api.Refusal) {
	var (
		refusal    *api.Refusal
		job        string
		atMostOnce bool
		keys       []string
	)
	l.state.Update(func(c *core.Core) {
		award, refusal = c.Auctioneer.AwardToSend(winner, award)
		job, atMostOnce = c.Auctioneer.AwardsOnce(award)
	})
	if refusal != nil || !atMostOnce {
		return award, refusal
	}

	// Check that enough nodes are storing records, to avoid writing an award record that they would not receive.
	if refusal := l.awaitDisks(ctx, record.JobKey(job)); refusal != nil {
		return award, refusal // nothing has been written yet
	}

	// The record of the award must survive a failure of this node, or the next coordinator could award the task again.
	l.state.Update(func(c *core.Core) { award, keys, refusal = c.Auctioneer.NoteAward(winner, award, time.Now()) })
	if refusal == nil {
		// If this fails, the award is never sent, and the winner declines the recorded award after a while.
		refusal = l.awaitDisks(ctx, keys...)
	}
	return award, refusal
}

// awaitDisks waits until the records with the given keys are stored on as many nodes as an at-most-once award requires. It returns a
// refusal if too few nodes confirm the write.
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

// handleAwardAnswer processes the winner's answer to an award. It merges the records from the answer into the table, and returns the
// outcome for each awarded slot.
func (l *Loop) handleAwardAnswer(
	_ context.Context, winner api.NodeID, award bidding.Award, answer bidding.Answer,
) (outcomes []bidding.Outcome) {
	if peerID, err := l.state.RPC.PeerID(winner); err == nil && winner != l.state.ID {
		recs := core.AnswerRecords(answer)
		l.state.Table.ReceiveAsync(peerID, recs...) // if the table rejects the records, the next sync delivers them
		l.state.CatchUp(recs)
	}
	l.state.Update(func(c *core.Core) { outcomes = c.Auctioneer.Outcomes(winner, award, answer, time.Now()) })
	return outcomes
}

// bid returns this node's response to a call for bids. It gathers local facts about volumes, images and addresses, and lets the core
// compute the bid.
func (l *Loop) bid(ctx context.Context, auctioneer api.NodeID, call bidding.Call) (bid bidding.Bid) {
	driver := l.state.Drivers[call.Job.Driver]

	// Gather the facts before locking the core, because they may require calls to the container engine.
	lacksImage := func(image string) bool { return !driver.HasImage(image) }
	facts := l.volumes.BidFacts(ctx, call)
	facts.Image = driver != nil && !slices.ContainsFunc(call.Job.Images(), lacksImage)
	if len(call.Job.Ports) > 0 {
		l.lookUpAddresses()
	}

	l.state.Metrics.Bids.Inc()
	l.state.Update(func(c *core.Core) { bid = c.Bidder.Bid(auctioneer, call, facts, time.Now()) })
	return bid
}

// award handles an award of slots to this node. The core accepts or refuses each slot, and the accepted slots are written to disk. The
// answer carries this node's records for the slots.
func (l *Loop) award(ctx context.Context, auctioneer api.NodeID, aw bidding.Award) (answer bidding.Answer) {
	job, refusal := l.mergeAward(auctioneer, aw)
	name := strings.TrimPrefix(job.Key, record.JobPrefix)
	if refusal == nil {
		refusal = l.volumes.RefuseAward(ctx, name, aw)
	}

	// A refusal up to this point applies to all slots. Otherwise the core decides slot by slot.
	refusals := core.RefuseAll(aw, refusal)
	if refusal == nil {
		l.prepareFor(aw, job)
		if l.hasPorts(name) {
			l.lookUpAddresses()
		}

		lost := l.volumes.LostVolumes(ctx, name, awardedSlots(aw))
		var recs []gossip.Record
		l.update(func(c *core.Core) { recs, refusals = c.Bidder.Accept(auctioneer, aw, job, lost, time.Now()) })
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

// mergeAward merges the records that came with an award into the table. It returns the job's record, which is the first of them. It refuses
// the award if the sender has not synced its table with this node yet.
func (l *Loop) mergeAward(sender api.NodeID, award bidding.Award) (job gossip.Record, refusal *api.Refusal) {
	recs, refusal := core.AwardRecords(award, state.Zone)
	if len(recs) == 0 {
		return gossip.Record{}, refusal
	}

	// There is nothing to merge if the award is already refused, or comes from this node.
	if refusal != nil || sender == l.state.ID {
		return recs[0], refusal
	}

	peerID, err := l.state.RPC.PeerID(sender)
	if err != nil || award.Unsynced || !l.state.Table.ReceiveAsync(peerID, recs...) {
		return recs[0], core.NotSynced()
	}

	l.state.CatchUp(recs)
	return recs[0], nil
}

// storeAccepted writes the records of accepted slots to disk, in a single batch if possible. It ignores the cancellation of ctx, because
// this node will start the tasks even if the auctioneer has stopped waiting.
func (l *Loop) storeAccepted(ctx context.Context, recs []gossip.Record) {
	if len(recs) == 0 {
		return
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), state.WriteWait)
	defer cancel()

	delay := state.Get(l.state, func(c *core.Core) time.Duration { return c.SendDelay(recs...) })
	waitForDisk, err := l.state.Table.Post(delay, recs...)
	if err == nil {
		err = waitForDisk(ctx)
	}

	batchRejected := errors.Is(err, gossip.ErrStale) || errors.Is(err, gossip.ErrNotKept) || errors.Is(err, gossip.ErrFull)
	if batchRejected {
		// Retry the records one by one, so that a stale record does not block the others.
		for _, r := range recs {
			l.state.HandlePutError(r, l.state.Table.Put(ctx, r))
		}
	} else if err != nil {
		l.log.WithError(err).Warn("failed to store an accepted award")
	}

	l.state.Wake()
}

// prepareWait is how long the handling of an award waits for the job's image. It is long enough to find an image that is already on this
// host, so the award does not have to be repeated in that case.
const prepareWait = 300 * time.Millisecond

// prepareFor starts fetching the image for the tasks of an award, and waits up to prepareWait for the fetch to finish. A slower fetch
// continues in the background.
func (l *Loop) prepareFor(award bidding.Award, job gossip.Record) {
	var done chan struct{}
	l.update(func(c *core.Core) {
		fetch := c.Prefetcher.Prepare(award, job, time.Now())
		if fetch == nil {
			return
		}

		// Queue the fetch for the next tick, so that it can outlive this call.
		run := l.startFlow(fetch)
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
