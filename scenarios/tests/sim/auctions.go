package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// auction is an auction that this agent holds.
type auction struct {
	*bidding.Auction
	of action.Auction
	id string

	over func(bidding.Result) // gets the result of a dry auction, which awards nothing; else nil
}

// beginAuction begins the auction that the core has asked for, unless the core no longer wants it.
func (a *agent) beginAuction(of action.Auction) {
	request, ready := a.core.Auctioneer.BeginSearch(of, a.now())
	if request != nil {
		a.search(of, *request)
	}
	if !ready {
		return
	}

	lot, ok := a.core.Auctioneer.BeginAuction(of, a.now())
	if !ok {
		return
	}
	a.host.counts(&a.sim.auctions, 1)
	if of.To != "" {
		a.sim.moves.activeAt = a.sim.now
	}
	a.sim.note("auction", a.host.name, of.Job, fmt.Sprint(of.Slots), of.Reason)
	lot.Boot = a.boot
	au := &auction{Auction: bidding.NewAuction(lot, &a.seq), of: of, id: lot.ID}
	a.auctions[lot.ID] = au
	a.apply(au, au.Start(a.now()))
	a.tickAuction(au)
}

// tickAuction tells an auction regularly what time it is, until it is over.
func (a *agent) tickAuction(au *auction) {
	if a.auctions[au.id] == nil {
		return
	}
	a.after(max(time.Millisecond, min(200*time.Millisecond, au.Next().Sub(a.now()))), func() {
		for _, node := range au.Waiting() {
			if node != a.id && !a.core.Peers.IsResponsive(node, a.now()) {
				a.apply(au, au.HandleNodeDown(node, a.now()))
			}
		}
		a.apply(au, au.Tick(a.now()))
		a.tickAuction(au)
	})
}

// apply sends the messages of an auction, and ends it when it is over.
func (a *agent) apply(au *auction, effects []bidding.Effect) {
	for _, e := range effects {
		if e.Call != nil {
			a.callForBid(au, e.To, *e.Call)
		} else {
			a.award(au, e.To, *e.Award)
		}
	}
	if !au.Done() || a.auctions[au.id] == nil {
		return
	}
	delete(a.auctions, au.id)
	result := au.Result()
	if au.over != nil {
		au.over(result)
		return
	}
	a.sim.noteMove(au.of, result)
	if f := a.core.Auctioneer.EndAuction(au.of, au.id, result, a.now()); f != nil {
		a.execute(f)
	}
	a.tickSoon()
}

// askRelease asks the owner of a slot to release it, or another node to relay that request.
func (a *agent) askRelease(e effect.AskRelease, done func(error)) {
	if e.Node == e.Owner {
		a.sendRelease(e.Release, func() { done(nil) }, done)
		return
	}

	a.ask(e.Node, func(dst *agent, answer func(func())) {
		dst.sendRelease(e.Release, func() { answer(func() { done(nil) }) }, func(error) {})
	}, done)
}

// sendRelease sends the owner of a slot the request to release it.
func (a *agent) sendRelease(r action.Release, heard func(), fail func(error)) {
	a.ask(r.Owner, func(dst *agent, answer func(func())) {
		dst.core.Tasks.Release(r, dst.now())
		dst.flush()
		dst.tickSoon()
		answer(heard)
	}, fail)
}

func (a *agent) callForBid(au *auction, to api.NodeID, call bidding.Call) {
	a.ask(to, func(dst *agent, answer func(func())) {
		bid := dst.core.Bidder.Bid(a.id, call, core.LocalFacts{Volumes: dst.hasVolumes(call)}, dst.now())
		bid.Wire = wire.MaxVersion

		respond := func() {
			answer(func() { a.apply(au, au.Bid(to, bid, nil, a.now())) })
		}
		if delay := dst.host.bidDelay; delay > 0 {
			dst.after(delay, respond)
		} else {
			respond()
		}
	}, func(err error) { a.apply(au, au.Bid(to, bidding.Bid{}, err, a.now())) })
}

func (a *agent) award(au *auction, to api.NodeID, aw bidding.Award) {
	aw, refusal := a.core.Auctioneer.AwardToSend(to, aw)
	if refusal != nil {
		a.apply(au, au.HandleOutcomes(to, aw.Seq, aw.Refused(refusal), a.now()))
		return
	}
	job, once := a.core.Auctioneer.IsAtMostOnceAward(aw)
	if !once {
		a.sendAward(au, to, aw)
		return
	}
	a.confirm(job, []string{record.JobKey(job)}, func() {
		aw, keys, refusal := a.core.Auctioneer.NoteAward(to, aw, a.now())
		a.flush()
		if refusal != nil {
			a.apply(au, au.HandleOutcomes(to, aw.Seq, aw.Refused(refusal), a.now()))
			return
		}
		a.confirm(job, keys, func() { a.sendAward(au, to, aw) })
	})
}

func (a *agent) sendAward(au *auction, to api.NodeID, aw bidding.Award) {
	sent := a.synced(to)
	a.askFor(awardWait, to, func(dst *agent, answer func(func())) {
		dst.receiveAward(a, sent, aw, func(ans bidding.Answer) {
			answered := dst.synced(a.id)
			answer(func() {
				if recs := core.AnswerRecords(ans); to != a.id && a.trusts(dst, answered) {
					a.propagate(a.table.Merge(a.now(), recs...), to)
				}
				a.apply(au, au.HandleOutcomes(to, aw.Seq, a.core.Auctioneer.Outcomes(to, aw, ans, a.now()), a.now()))
			})
		})
	}, func(err error) { a.apply(au, au.HandleLostAward(to, aw.Seq, err, a.now())) })
}

// receiveAward handles an award from another agent, or from this one.
func (a *agent) receiveAward(from *agent, sent bool, aw bidding.Award, answer func(bidding.Answer)) {
	recs, refusal := core.AwardRecords(aw, time.LoadLocation)
	if len(recs) == 0 {
		a.sim.broken("an award without a job: " + refusal.Reason)
		return
	}
	job := recs[0]
	if !a.trusts(from, sent) {
		a.sync(from.id)
		answer(a.core.Bidder.Answer(aw, job, core.RefuseAll(aw, core.NotSynced()), a.now()))
		return
	}
	if from != a {
		a.propagate(a.table.Merge(a.now(), recs...), from.id)
	}
	decide := func() { a.decide(from, aw, job, refusal, answer) }
	if refusal == nil {
		a.prepare(aw, job, decide)
	} else {
		decide()
	}
}

// decide answers an award. Its records are in the table by now, and its image was fetched, if that
// was quick.
func (a *agent) decide(from *agent, aw bidding.Award, job gossip.Record, refusal *api.Refusal, answer func(bidding.Answer)) {
	accepted, refusals := []gossip.Record(nil), make([]*api.Refusal, len(aw.Slots))
	if refusal == nil {
		accepted, refusals = a.core.Bidder.Accept(from.id, aw, job, a.lostVolumes(aw, job), a.now())
	}
	for i := range refusals {
		if refusal != nil {
			refusals[i] = refusal
		}
	}
	a.sim.accepted(a, from, a.acceptances(accepted))
	reply := func() { answer(a.core.Bidder.Answer(aw, job, refusals, a.now())) }
	if len(accepted) == 0 {
		reply()
		return
	}
	promise := func() {
		a.sim.promised(a, a.acceptances(accepted))
		reply()
		a.sim.faultAfterAccept(a)
	}
	a.put(promise, accepted...)
	a.tickSoon()
}

// acceptances returns those of the slot records that accept an award and do not decline it.
func (a *agent) acceptances(recs []gossip.Record) []gossip.Record {
	return slices.DeleteFunc(slices.Clone(recs), func(r gossip.Record) bool {
		slot := a.core.Table.Slot(keyOf(r)) // nil if the job has gone since
		return slot != nil && slot.Declined
	})
}

// askCoordinates asks a node that ranks higher for a job whether it coordinates the job.
func (a *agent) askCoordinates(e *effect.AskCoordinates, done func(error)) {
	a.askFor(coordinatesWait, e.Node, func(dst *agent, answer func(func())) {
		on := dst.core.Auctioneer.Coordinates(e.Job, e.Incarnation, dst.now())
		answer(func() {
			e.Coordinates = on
			done(nil)
		})
	}, done)
}
