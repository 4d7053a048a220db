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
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
)

// openAuctions creates the auctioneer, and begins to answer those of other nodes.
func (p *Loop) openAuctions() {
	handlers := auctions.Handlers{Bid: p.bid, Award: p.award}
	p.Auctioneer = auctions.New(auctions.Config{
		Host: p.Host, Self: p.ID, Boot: p.Boot, Name: p.Config.Name, Local: handlers, BeforeSend: p.sending, Settle: p.settle, Alive: p.answers,
		VersionsOf: p.wireOf, Log: p.Log,
	})
	p.auctions = auctions.Serve(p.Host, handlers, p.Log)
}

// answers reports whether it is worth waiting for a node's answer to an award.
func (p *Loop) answers(id api.NodeID) bool {
	p.Lock()
	defer p.Unlock()
	return p.Core.Answers(id, time.Now())
}

// wireOf returns the protocol versions that a node speaks, as it says in gossip.
func (p *Loop) wireOf(id api.NodeID) wire.Versions {
	if w, ok := p.Membership.VersionsOf(string(id)); ok {
		return w
	}
	return wire.SupportedVersions()
}

// beginAuction prepares an auction of slots. Lock held.
func (p *Loop) beginAuction(w *world.World, a action.Auction) func(context.Context) {
	lot, ok := p.Core.BeginAuction(a, w.Now)
	if !ok {
		return nil // the next look asks again
	}
	p.TimeRepairs(w, a)
	return func(ctx context.Context) {
		began := time.Now()
		result, _ := p.Auctioneer.Hold(ctx, lot)
		p.Metrics.Auctioned(time.Since(began), len(a.Slots), result)
		p.Lock()
		ask := func(context.Context) {}
		if f := p.Core.EndAuction(a, lot.ID, result, time.Now()); f != nil {
			ask = p.carryOut(f)
		}
		p.Unlock()
		ask(ctx)
	}
}

// release releases a slot of this node, see [core.Core.Release].
func (p *Loop) release(r action.Release) {
	p.Lock()
	p.Core.Release(r, time.Now())
	p.UnlockAndPut()
	p.Wake()
}

// beginRewrite prepares to change a job. Lock held.
func (p *Loop) beginRewrite(a action.Rewrite) func(context.Context) {
	ch := change.Of(a)
	done := p.Core.HoldJob(ch.Name)
	return func(ctx context.Context) {
		if _, err := p.Write(ctx, ch); err != nil {
			p.Log.WithError(err).WithField("action", a.String()).Warn("a job could not be changed, trying again")
		}
		p.Lock()
		defer p.Unlock()
		done()
	}
}

// takesCare reports whether this node takes care of a job. If the node is too busy to find out in
// time, the answer is yes: another node that takes over would only make more work for all. If it is
// stuck, the watchdog ends it.
func (p *Loop) takesCare(job string, life int64) bool {
	late := time.Now().Add(rpc.Wait / 2)
	again := time.NewTicker(rpc.Wait / 100)
	defer again.Stop()
	for !p.TryLock() {
		if time.Now().After(late) {
			return true
		}
		<-again.C
	}
	defer p.Unlock()
	return p.Core.Coordinates(job, life, time.Now())
}

// sending returns an award as it should be sent to a node now, or why it must not be sent. If its
// tasks run at most once, the award is first noted on enough disks.
func (p *Loop) sending(ctx context.Context, to api.NodeID, aw bidding.Award) (bidding.Award, *api.Refusal) {
	p.Lock()
	aw, refusal := p.Core.Sending(to, aw)
	job, once := p.Core.AwardsOnce(aw)
	p.Unlock()
	if refusal != nil || !once {
		return aw, refusal
	}
	if refusal := p.onDisks(ctx, record.JobKey(job)); refusal != nil {
		return aw, refusal // and write no note that the other nodes would not get
	}
	p.Lock()
	aw, keys, refusal := p.Core.NoteAward(to, aw, time.Now())
	p.UnlockAndPut()
	if refusal == nil {
		// If this fails, the node that was to get the award declines it after a while.
		refusal = p.onDisks(ctx, keys...)
	}
	return aw, refusal
}

// onDisks waits until the records of these keys are on as many disks as make a write safe. It
// returns a refusal if there are too few.
func (p *Loop) onDisks(ctx context.Context, keys ...string) *api.Refusal {
	wanted := p.Disks()
	ack, err := p.Replica.CountDisks(ctx, wanted, keys...)
	if err == nil && ack.Disks >= wanted {
		return nil
	}
	return &api.Refusal{
		Code: bidding.CodeTooFewDisks, Retry: bidding.RetryAfter, After: api.Duration(time.Second),
		Reason: fmt.Sprintf("it runs at most once, so %d nodes have to note its award, and %d did; orch exec runs a command in a task that runs already, and orch node rm forgets a node that is gone for good", wanted, ack.Disks),
	}
}

// settle merges the records of an answer to an award, and returns what they say about each slot.
func (p *Loop) settle(_ context.Context, from api.NodeID, aw bidding.Award, ans bidding.Answer) []bidding.Outcome {
	if pid, err := p.PeerID(from); err == nil && from != p.ID {
		recs := core.AnswerRecords(ans)
		p.Replica.ReceiveAsync(pid, recs...) // if they are not accepted, the next sync brings them
		p.CatchUp(recs)
	}
	p.Lock()
	defer p.Unlock()
	return p.Core.Outcomes(from, aw, ans, time.Now())
}

// bid answers a call for bids.
func (p *Loop) bid(ctx context.Context, from api.NodeID, call bidding.Call) bidding.Bid {
	d := p.Drivers[call.Job.Driver]
	// This may ask the engine, so the lock is not held.
	lacks := func(image string) bool { return !d.HasImage(image) }
	here := core.LocalFacts{Image: d != nil && !slices.ContainsFunc(call.Job.Images(), lacks), Volumes: p.hasVolumes(ctx, d, call), Lacks: p.lacksCopy(ctx, call)}
	if len(call.Job.Ports) > 0 {
		p.lookUpAddresses()
	}
	p.Metrics.Bids.Inc()
	p.Lock()
	defer p.Unlock()
	return p.Core.Bid(from, call, here, time.Now())
}

// award decides an award, writes to disk what it accepts, and answers with this node's records.
func (p *Loop) award(ctx context.Context, from api.NodeID, aw bidding.Award) bidding.Answer {
	job, refusal := p.mergeAward(from, aw)
	refusals := core.RefuseAll(aw, refusal)
	if refusal == nil {
		p.prepareFor(aw, job)
		if p.hasPorts(strings.TrimPrefix(job.Key, record.JobPrefix)) {
			p.lookUpAddresses()
		}
		lost := p.lostVolumes(ctx, strings.TrimPrefix(job.Key, record.JobPrefix), awardedSlots(aw))
		unmounted := p.unmounted()
		p.Lock()
		p.Core.SetUnmounted(unmounted)
		var recs []gossip.Record
		recs, refusals = p.Core.Accept(from, aw, job, lost, time.Now())
		p.Unlock()
		p.storeAccepted(ctx, recs)
	}
	p.Metrics.Awarded(refusals)
	p.Lock()
	defer p.Unlock()
	return p.Core.Answer(aw, job, refusals)
}

// hasPorts reports whether a job publishes ports.
func (p *Loop) hasPorts(job string) bool {
	p.Lock()
	defer p.Unlock()
	j := p.Core.Job(job)
	return j != nil && len(j.Spec.Ports) > 0
}

func awardedSlots(aw bidding.Award) (slots []int) {
	for _, s := range aw.Slots {
		slots = append(slots, s.Slot)
	}
	return slots
}

// mergeAward puts the records of an award into the table before anything is decided. It accepts
// records only from nodes with which this one has compared tables.
func (p *Loop) mergeAward(from api.NodeID, aw bidding.Award) (job gossip.Record, refusal *api.Refusal) {
	recs, refusal := core.AwardRecords(aw, state.Zone)
	if len(recs) == 0 {
		return gossip.Record{}, refusal
	}
	if refusal != nil || from == p.ID {
		return recs[0], refusal
	}
	pid, err := p.PeerID(from)
	if err != nil || aw.Unsynced || !p.Replica.ReceiveAsync(pid, recs...) {
		return recs[0], core.NotSynced()
	}
	p.CatchUp(recs)
	return recs[0], nil
}

// storeAccepted writes what was accepted to disk, in one write if possible. It does so even if the
// auctioneer no longer waits, since this node will start the tasks.
func (p *Loop) storeAccepted(ctx context.Context, recs []gossip.Record) {
	if len(recs) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), state.WriteWait)
	defer cancel()
	p.Lock()
	delay := p.Core.Delay(recs...)
	p.Unlock()
	onDisk, err := p.Replica.Post(delay, recs...)
	if err == nil {
		err = onDisk(ctx)
	}
	if errors.Is(err, gossip.ErrStale) || errors.Is(err, gossip.ErrNotKept) || errors.Is(err, gossip.ErrFull) {
		for _, r := range recs { // one by one, so that a stale record does not hold up the others
			p.PutFailed(r, p.Replica.Put(ctx, r))
		}
	} else if err != nil {
		p.Log.WithError(err).Warn("an accepted award could not be stored")
	}
	p.Wake()
}

// prepareWait is how long an award waits for the image of its tasks. An image that is already on
// this machine is found in that time, so that the award need not be repeated.
const prepareWait = 300 * time.Millisecond

// prepareFor begins to fetch the image that an award needs, and waits for it, but no longer than
// prepareWait.
func (p *Loop) prepareFor(aw bidding.Award, job gossip.Record) {
	p.Lock()
	f := p.Core.Prepare(aw, job, time.Now())
	if f == nil {
		p.Unlock()
		return
	}
	over, run := make(chan struct{}), p.carryOut(f)
	p.queued = append(p.queued, func(ctx context.Context) {
		defer close(over)
		run(ctx)
	})
	p.Unlock()
	p.Wake()
	wait := time.NewTimer(prepareWait)
	defer wait.Stop()
	select {
	case <-over:
	case <-wait.C:
	}
}
