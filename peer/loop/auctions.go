package loop

import (
	"context"
	"errors"
	"fmt"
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
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/state"
)

// openAuctions creates this node's auctioneer, and starts serving calls for bids and awards from other nodes.
func (l *Loop) openAuctions() {
	handlers := auctions.Handlers{Bid: l.bid, Award: l.handleAward}
	l.Auctioneer = auctions.New(auctions.Config{
		Host:       l.state.RPC.Host,
		Self:       l.state.ID,
		Boot:       l.state.Boot,
		Name:       l.cfg.Name,
		Local:      handlers,
		BeforeSend: l.beforeAward,
		Settle:     l.handleAwardAnswer,
		Alive:      l.mayAnswer,
		VersionsOf: l.protocolsOf,
		Log:        l.log,
	})
	l.auctions = auctions.Serve(l.state.RPC.Host, handlers, l.log)
}

// mayAnswer reports whether it is still worth waiting for a node's answer to an award.
func (l *Loop) mayAnswer(id api.NodeID) bool {
	return l.state.Get(func(c *core.Core) bool { return c.Peers.IsResponsive(id, time.Now()) })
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
	request, ready := c.Auctioneer.BeginSearch(auction, w.Now)
	if request != nil {
		return func(ctx context.Context) { l.search(ctx, auction, *request) }
	}
	if !ready {
		return nil
	}

	lot, ok := c.Auctioneer.BeginAuction(auction, w.Now)
	if !ok {
		return nil // the next tick asks again
	}

	l.state.Tracker(c).TimeRepairs(w, auction)
	return func(ctx context.Context) { l.holdAuction(ctx, auction, lot) }
}

// search looks for the existing volumes of an auction's tasks. The next tick begins the auction.
func (l *Loop) search(ctx context.Context, auction action.Auction, request core.SearchRequest) {
	const dry = false
	result := l.volumes.Search(ctx, request, dry)

	adoptions := l.state.Get(func(c *core.Core) []core.Adoption { return c.Auctioneer.Adoptions(auction, result, time.Now()) })
	for _, adoption := range adoptions {
		l.volumes.AdoptFound(ctx, adoption)
	}

	l.state.Update(func(c *core.Core) { c.Auctioneer.EndSearch(auction, result, time.Now()) })
	l.state.Wake()
}

// holdAuction holds an auction, reports the result to the core, and runs any follow-up work that the core returns.
func (l *Loop) holdAuction(ctx context.Context, auction action.Auction, lot bidding.Lot) {
	began := time.Now()
	result, _ := l.Auctioneer.Hold(ctx, lot)
	l.state.Metrics.Auctioned(time.Since(began), len(auction.Slots), result)

	l.RunFlow(ctx, func(c *core.Core) *flow.Flow {
		return c.Auctioneer.EndAuction(auction, lot.ID, result, time.Now())
	})

	// The next regular tick could add a second to the pause.
	if pause, _ := result.RivalPause(); pause > 0 {
		time.AfterFunc(pause, l.state.Wake)
	}
}

// serveRelease handles a request to give up a slot. If the request names an owner, this node only relays it to that owner. Otherwise this
// node releases the slot itself.
func (l *Loop) serveRelease(ctx context.Context, req rpc.ReleaseRequest) (rpc.Empty, error) {
	if req.Owner != "" {
		relayed := req
		relayed.Owner = "" // so that the owner does not relay it again
		return rpc.Release.Call(ctx, l.state.RPC, req.Owner, relayed)
	}

	release := action.Release{
		Key:   record.SlotKey{Job: req.Job, Incarnation: req.Incarnation, Slot: req.Slot},
		Epoch: req.Epoch,
		Job:   req.Stamp,
	}
	l.state.Update(func(c *core.Core) { c.Tasks.Release(release, time.Now()) })
	l.state.Wake()
	return rpc.Empty{}, nil
}

// beginRewrite returns a function that stores a job change which the core has decided on, such as a rollback. The scheduler skips the job
// until that function has finished.
func (l *Loop) beginRewrite(c *core.Core, rewrite action.Rewrite) func(context.Context) {
	jobChange := change.Of(rewrite)
	jobChange.IsAutomatic = true
	releaseJob := c.Auctioneer.HoldJob(jobChange.Name)
	return func(ctx context.Context) {
		if _, err := l.state.WriteJob(ctx, jobChange); err != nil && api.CodeOf(err) != api.NotStored {
			l.log.WithError(err).WithField("action", rewrite.String()).Warn("failed to update a job, trying again")
		}
		l.state.Update(func(*core.Core) { releaseJob() })
	}
}

// serveCoordinates reports whether this node coordinates a job. It polls for the core's lock, so that it responds in time
// even if the core is busy.
func (l *Loop) serveCoordinates(_ context.Context, req rpc.JobRequest) (rpc.CoordinatesResponse, error) {
	deadline := time.Now().Add(rpc.Timeout / 2)
	retry := time.NewTicker(rpc.Timeout / 100)
	defer retry.Stop()

	for {
		var resp rpc.CoordinatesResponse
		gotLock := l.state.TryRead(func(c *core.Core) {
			resp.Coordinates = c.Auctioneer.Coordinates(req.Job, req.Incarnation, time.Now())
		})
		if gotLock {
			return resp, nil
		}

		if time.Now().After(deadline) {
			// Report true, because a second coordinator would only add load. The watchdog handles a stuck core.
			return rpc.CoordinatesResponse{Coordinates: true}, nil
		}
		<-retry.C
	}
}

// beforeAward prepares an award, the message that assigns slots to the winner of an auction. It returns the award to send,
// and a refusal if the award must not be sent.
func (l *Loop) beforeAward(ctx context.Context, winner api.NodeID, draft bidding.Award) (bidding.Award, *api.Refusal) {
	var (
		award      bidding.Award
		refusal    *api.Refusal
		job        string
		atMostOnce bool
	)
	l.state.Update(func(c *core.Core) {
		award, refusal = c.Auctioneer.AwardToSend(winner, draft)
		job, atMostOnce = c.Auctioneer.IsAtMostOnceAward(award)
	})
	if refusal != nil {
		return award, refusal
	}

	if atMostOnce {
		return l.persistAward(ctx, job, winner, award)
	}
	return award, nil
}

// persistAward records on several nodes who has won a task that runs at most once, and returns the message to send to the
// winner. The record must survive a failure of this node, or another node could place the task again.
func (l *Loop) persistAward(ctx context.Context, job string, winner api.NodeID, award bidding.Award) (bidding.Award, *api.Refusal) {
	// Check that enough nodes are storing records, to avoid writing an award record that they would not receive.
	if refusal := l.awaitDisks(ctx, job, record.JobKey(job)); refusal != nil {
		return award, refusal
	}

	var (
		recorded bidding.Award
		keys     []string
		refusal  *api.Refusal
	)
	l.state.Update(func(c *core.Core) {
		recorded, keys, refusal = c.Auctioneer.NoteAward(winner, award, time.Now())
	})
	if refusal != nil {
		return recorded, refusal
	}

	// If this fails, the award is never sent, and the winner declines the recorded award after a while.
	if refusal := l.awaitDisks(ctx, job, keys...); refusal != nil {
		return recorded, refusal
	}

	l.offerToMoreDisks(ctx, job, keys)
	return recorded, nil
}

// optionalDisksWait is how long the award of a command waits for the disks that it can do without.
const optionalDisksWait = 500 * time.Millisecond

// offerToMoreDisks stores the award of a command on as many nodes as that of any at-most-once job, if they respond in time.
func (l *Loop) offerToMoreDisks(ctx context.Context, job string, keys []string) {
	var wanted, least int
	l.state.Read(func(c *core.Core) {
		wanted = c.Peers.AwardDisks(time.Now())
		least = c.Peers.LeastAwardDisks(c.Table.Job(job), time.Now())
	})
	if least == wanted {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, optionalDisksWait)
	defer cancel()
	_, _ = l.state.Table.CountDisks(ctx, wanted, keys...) // the award is sent in any case
}

// awaitDisks waits until enough nodes have stored the given records to safely place a task that runs at most once. It
// returns a refusal if too few nodes confirm the write.
func (l *Loop) awaitDisks(ctx context.Context, job string, keys ...string) *api.Refusal {
	wanted := l.state.Get(func(c *core.Core) int { return c.Peers.LeastAwardDisks(c.Table.Job(job), time.Now()) })
	ack, err := l.state.Table.CountDisks(ctx, wanted, keys...)
	if err == nil && ack.Disks >= wanted {
		return nil
	}

	return &api.Refusal{
		Code:  bidding.CodeTooFewDisks,
		Retry: bidding.RetryAfter,
		After: api.Duration(time.Second),
		Reason: fmt.Sprintf("the task runs at most once, so %d nodes must record its placement, but only %d did; "+
			"to run a command in a running task, use orch exec; to remove a node that is permanently down, use orch node rm",
			wanted, ack.Disks),
	}
}

// handleAwardAnswer processes the winner's answer to an award. It merges the records from the answer into the table, and returns the
// outcome for each awarded slot.
func (l *Loop) handleAwardAnswer(_ context.Context, winner api.NodeID, award bidding.Award, answer bidding.Answer) []bidding.Outcome {
	peerID, err := l.state.RPC.PeerID(winner)
	fromOtherNode := err == nil && winner != l.state.ID
	if fromOtherNode {
		records := core.AnswerRecords(answer)
		l.state.Table.ReceiveAsync(peerID, records...) // if the table rejects the records, the next sync delivers them
		l.state.CatchUp(records)
	}

	var outcomes []bidding.Outcome
	l.state.Update(func(c *core.Core) { outcomes = c.Auctioneer.Outcomes(winner, award, answer, time.Now()) })
	return outcomes
}

// bid returns this node's response to a call for bids. It gathers local facts about volumes, images and addresses, and lets the core
// compute the bid.
func (l *Loop) bid(ctx context.Context, auctioneer api.NodeID, call bidding.Call) bidding.Bid {
	// Gather the facts before locking the core, because they may require calls to the container engine.
	facts := l.volumes.BidFacts(ctx, call)
	facts.HasImage = l.hasImages(call.Job)
	if len(call.Job.Ports) > 0 {
		l.lookUpAddresses()
	}

	l.state.Metrics.Bids.Inc()

	var bid bidding.Bid
	l.state.Update(func(c *core.Core) { bid = c.Bidder.Bid(auctioneer, call, facts, time.Now()) })
	return bid
}

// hasImages reports whether this node has the job's driver and all of the job's images.
func (l *Loop) hasImages(job api.Job) bool {
	driver := l.state.Drivers[job.Driver]
	if driver == nil {
		return false
	}

	for _, image := range job.Images() {
		if !driver.HasImage(image) {
			return false
		}
	}
	return true
}

// handleAward responds to the message that this node has won tasks in an auction. The answer has this node's records for
// the tasks, and the reason for each refusal.
func (l *Loop) handleAward(ctx context.Context, auctioneer api.NodeID, award bidding.Award) bidding.Answer {
	job, mergeRefusal := l.mergeAward(auctioneer, award)

	var refusals []*api.Refusal
	if mergeRefusal != nil {
		refusals = core.RefuseAll(award, mergeRefusal)
	} else {
		refusals = l.acceptSlots(ctx, auctioneer, award, job)
	}
	l.state.Metrics.Awarded(refusals)

	var answer bidding.Answer
	l.state.Update(func(c *core.Core) { answer = c.Bidder.Answer(award, job, refusals, time.Now()) })
	return answer
}

// acceptSlots accepts or refuses each task that this node has won in an auction, and stores the decisions on disk. It
// returns one refusal per task, which is nil if the task was accepted.
func (l *Loop) acceptSlots(ctx context.Context, auctioneer api.NodeID, award bidding.Award, job gossip.Record) []*api.Refusal {
	jobName := strings.TrimPrefix(job.Key, record.JobPrefix)
	if refusal := l.volumes.RefuseAward(ctx, jobName, award); refusal != nil {
		return core.RefuseAll(award, refusal)
	}

	// Check the image, the addresses and the volumes first, because the core does no I/O.
	l.prefetchImage(award, job)
	if l.hasPorts(jobName) {
		l.lookUpAddresses()
	}
	lostVolumes := l.volumes.LostVolumes(ctx, jobName, awardedSlots(award))

	var accepted []gossip.Record
	var refusals []*api.Refusal
	l.update(func(c *core.Core) {
		accepted, refusals = c.Bidder.Accept(auctioneer, award, job, lostVolumes, time.Now())
	})
	l.storeAccepted(ctx, accepted)
	return refusals
}

// hasPorts reports whether a job publishes ports.
func (l *Loop) hasPorts(job string) bool {
	return l.state.Get(func(c *core.Core) bool {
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

// mergeAward stores the job and task records that arrive when this node wins an auction, and returns the job's record. It
// returns a refusal if the records are unusable, or if the sender has not synced with this node yet.
func (l *Loop) mergeAward(sender api.NodeID, award bidding.Award) (gossip.Record, *api.Refusal) {
	records, refusal := core.AwardRecords(award, state.Zone)
	if len(records) == 0 {
		return gossip.Record{}, refusal // the award is malformed
	}

	job := records[0]
	if refusal != nil {
		return job, refusal
	}
	if sender == l.state.ID {
		return job, nil // the records came from this node's table
	}

	peerID, err := l.state.RPC.PeerID(sender)
	if err != nil || award.Unsynced {
		return job, core.NotSynced()
	}
	received := l.state.Table.ReceiveAsync(peerID, records...)
	if !received {
		return job, core.NotSynced()
	}

	l.state.CatchUp(records)
	return job, nil
}

// storeAccepted writes the records of accepted slots to disk, in a single batch if possible.
func (l *Loop) storeAccepted(ctx context.Context, records []gossip.Record) {
	if len(records) == 0 {
		return
	}

	// Ignore cancellation: this node will start the tasks even if the auctioneer has stopped waiting.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), state.WriteWait)
	defer cancel()

	err := l.storeBatch(ctx, records)
	if isRejectedByTable(err) {
		// Retry the records one by one, so that a stale record does not block the others.
		for _, rec := range records {
			putErr := l.state.Table.Put(ctx, rec)
			l.state.HandlePutError(rec, putErr)
		}
	} else if err != nil {
		l.log.WithError(err).Warn("failed to store the tasks assigned to this node")
	}

	l.state.Wake()
}

// storeBatch writes the records to the table together, and waits until they are on disk.
func (l *Loop) storeBatch(ctx context.Context, records []gossip.Record) error {
	delay := l.state.Get(func(c *core.Core) time.Duration { return c.SendDelay(records...) })
	waitForDisk, err := l.state.Table.Post(delay, records...)
	if err != nil {
		return err
	}
	return waitForDisk(ctx)
}

// isRejectedByTable reports whether a write failed because the table did not accept one of the records.
func isRejectedByTable(err error) bool {
	return errors.Is(err, gossip.ErrStale) || errors.Is(err, gossip.ErrNotKept) || errors.Is(err, gossip.ErrFull)
}

// prepareWait is how long the handling of an award waits for the job's image. It is long enough to find an image that is already on this
// host, so the award does not have to be repeated in that case.
const prepareWait = 300 * time.Millisecond

// prefetchImage starts fetching the image for the tasks of an award, and waits up to prepareWait for the fetch to finish. A slower fetch
// continues in the background.
func (l *Loop) prefetchImage(award bidding.Award, job gossip.Record) {
	var done <-chan struct{}
	l.update(func(c *core.Core) {
		if fetch := c.Prefetcher.Prepare(award, job, time.Now()); fetch != nil {
			done = l.queueFlow(fetch)
		}
	})
	if done == nil {
		return // no fetch was started
	}
	l.state.Wake()

	timeout := time.NewTimer(prepareWait)
	defer timeout.Stop()
	select {
	case <-done:
	case <-timeout.C:
	}
}

// queueFlow starts a flow and leaves the rest to the next tick, so that the flow can outlive the caller. The returned channel
// is closed when the flow has finished. The core must be locked.
func (l *Loop) queueFlow(f *flow.Flow) <-chan struct{} {
	run := l.startFlow(f)
	done := make(chan struct{})
	l.queued = append(l.queued, func(ctx context.Context) {
		defer close(done)
		run(ctx)
	})
	return done
}

// dryAuction holds an auction that awards nothing, to find out which nodes would take slots.
func (l *Loop) dryAuction(ctx context.Context, e *effect.DryAuction) error {
	e.Result, _ = l.Auctioneer.Hold(ctx, e.Lot)
	return ctx.Err()
}
