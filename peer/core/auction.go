package core

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/capacity"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// maxAuctions is how many auctions one node may hold at a time.
const maxAuctions = 16

// BeginAuction marks a job as being auctioned, and returns the lot: the slots, the call for bids and the nodes to ask. The caller runs
// the auction and must then call [Auctioneer.EndAuction]. It returns false if the job is being changed or too many auctions are
// running, in which case the next tick requests the auction again.
func (au *Auctioneer) BeginAuction(auction action.Auction, now time.Time) (bidding.Lot, bool) {
	j := au.index.Jobs[auction.Job]
	jobRecord, ok := au.cfg.Cluster.Get(record.JobKey(auction.Job))
	if len(au.auctions) >= maxAuctions || j == nil || !ok || j.Stamp.Compare(jobRecord.Stamp) != 0 {
		return bidding.Lot{}, false
	}
	if j.HasCanaries() {
		j = j.ForSlot(auction.Slots[0]) // all slots of an auction want the same version
	}

	w := au.view(now)
	lot := au.emptyLot(w, j, auction)
	lot.JobRecord = record.Marshal(jobRecord)
	holders := w.PreferredNodesOf(j, auction.Slots)
	for _, i := range auction.Slots {
		why := reason.FromText(auction.Reason)
		if !auction.Move {
			why = w.WhyUnserved(j, au.index.Slot(j.Slot(i)))
		} else if auction.To != "" {
			why = reason.Stored(auction.Reason, reason.KindRebalanced)
		} else if auction.Spare {
			why = reason.Stored(auction.Reason, reason.KindSpare)
		}
		lot.Slots = append(lot.Slots, au.lotSlot(w, j, i, holders, why))
	}

	index.Own(au.index.Owned, &au.auctions)[auction.Job] = true
	return lot, true
}

// emptyLot builds the part of an auction's lot that all slots share: the call for bids and the nodes to ask. The caller adds the slots.
// The job does not have to be in the table.
func (au *Auctioneer) emptyLot(w *world.World, j *record.Job, auction action.Auction) bidding.Lot {
	call := bidding.Call{
		Wire: wire.MaxVersion, Auction: au.cfg.NewID(), Job: j.Spec, Incarnation: auction.Incarnation,
		TemplateHash: j.Hash, Slots: auction.Slots,
		Siblings: map[api.NodeID]int{}, Zones: map[string]int{}, Size: capacity.Sizes(w).SizeInCall(j, auction.Slots),
	}

	call.Job.Ports = j.Spec.HostPorts() // other ports reserve nothing on a node

	// Count the job's other live tasks by node and by zone, so that bids can favor an even spread.
	for i := range w.Wanted(j) {
		s := au.index.Slot(j.Slot(i))
		if s == nil || !s.State.Live() || slices.Contains(auction.Slots, i) {
			continue
		}
		if n := w.Nodes[s.Owner()]; n != nil && n.Alive {
			call.Siblings[s.Owner()]++
			call.Zones[n.ZoneOf(j)]++
		}
	}

	for _, n := range w.Nodes {
		if n.Alive {
			call.Zones[n.ZoneOf(j)] += 0 // include zones without tasks
		}
	}
	if j.Spec.SpreadOver == "" {
		delete(call.Zones, "")
	}

	all := candidates(w.Nodes, j.Format)

	// Skip unresponsive nodes only when placing a spare instance. In other auctions, such a node may be the one that has the data. Only
	// the simulator sets the planted bug.
	if auction.Spare || w.Bug == planted.SkipsSilentBidders {
		all = slices.DeleteFunc(all, func(n bidding.Candidate) bool { return w.Node(n.ID).IsSilent() })
	}

	preemption := capacity.Preemption(w)
	call.MayPreempt = auction.To == "" && !auction.Spare &&
		slices.ContainsFunc(auction.Slots, func(i int) bool { return preemption.MayPreempt(j, j.Slot(i)) })
	if call.MayPreempt {
		notePreemptible(all, preemption.Victims(&j.Spec))
	}

	holders := w.PreferredNodesOf(j, auction.Slots)
	eligible, lacking := w.RestrictToHolders(j, auction.Slots, holders, all)
	var ask, more []bidding.Candidate
	var notAsked []api.NotAsked
	if len(holders) == 0 {
		w.AnnotateCandidates(j, auction.Slots, eligible)
		restrictToTarget(w, auction, eligible)
		ask, notAsked, more = bidding.Shortlist(call, eligible, au.cfg.Random)
	}

	// If the slots are tied to specific nodes, ask all of these nodes, since none can stand in for another. The batches are small
	// enough that Shortlist keeps every eligible node.
	for batch := range slices.Chunk(eligible, bidding.ShortlistBest) {
		if len(holders) > 0 {
			asked, skipped, _ := bidding.Shortlist(call, batch, au.cfg.Random)
			ask, notAsked = append(ask, asked...), append(notAsked, skipped...)
		}
	}

	lot := bidding.Lot{
		ID: call.Auction, Call: call, Candidates: ask, NotAsked: append(notAsked, lacking...), More: more, Known: len(all),
		Reason: auction.Reason, Auctioneer: au.cfg.ID, AuctioneerName: au.cfg.Name, Boot: au.cfg.Boot, StopFirst: j.Spec.StopFirst(),
		Frozen: j.Spec.Frozen() || j.Lifecycle().AtMostOnce,
		Seed:   world.Rendezvous(call.Auction, au.cfg.ID),
	}
	if record.IsExclusive(j.Spec) {
		lot.Deadline = bidding.MaxDeadline // wait for all bids: any node may be the one that knows who has a slot
	}
	return lot
}

// lotSlot describes one slot for an auction: the epoch to award, the excluded nodes, the recent failures, and the slot's record and
// pin. The holders are the nodes that have data for the auction's slots.
func (au *Auctioneer) lotSlot(w *world.World, j *record.Job, slot int, holders []api.NodeID, why *reason.Reason) bidding.LotSlot {
	k := j.Slot(slot)
	a := au.index.Slot(k)
	s := bidding.LotSlot{
		Slot: slot, Epoch: max(w.MemoryOf(k).Unanswered+1, au.nextEpoch(j, a)), Barred: w.BarredNodes(j, k, holders),
		Reason: why.String(), ReasonCode: string(why.Kind()),
		MayPreempt: why.Kind() != reason.KindSpare && capacity.Preemption(w).MayPreempt(j, k),
	}

	if r, ok := au.cfg.Cluster.Get(k.Pin().Record()); ok {
		s.Pin = record.Marshal(r)
	}
	if a == nil {
		return s
	}

	// Carry over the failure count, unless the task has since run stably.
	if a.StartedAt.IsZero() || a.State == api.Failed || w.Now.Sub(a.StartedAt) < record.SteadyAfter {
		s.Failures = a.Failures
	}

	if r, ok := au.cfg.Cluster.Get(k.Record()); ok {
		s.Record = record.Marshal(r)
	}
	return s
}

// dryLot builds the lot for a dry auction, which awards nothing. It asks the nodes that pass the filter whether they would take the
// slot, regardless of where its data is. It returns false if no node passes.
func (au *Auctioneer) dryLot(
	j *record.Job, slot int, reason string, now time.Time, filter func(*world.Node) bool,
) (lot bidding.Lot, ok bool) {
	j = j.ForSlot(slot)
	w, nodes := au.view(now), map[api.NodeID]*world.Node{}
	for id, n := range w.Nodes {
		if filter(n) {
			nodes[id] = n
		}
	}

	if len(nodes) == 0 {
		return lot, false
	}

	// Hide everything that could tie the slot to a node.
	w.Nodes = nodes
	w.Sidecars = nil
	w.Pins = nil
	w.Anonymous = nil
	w.Volumes = nil
	w.Slots = func(record.SlotKey) *record.Assignment { return nil } // treat all slots as unassigned
	lot = au.emptyLot(w, j, action.Auction{Job: j.Spec.Name, Incarnation: j.Incarnation(), Slots: []int{slot}, Reason: reason})
	if record.IsExclusive(j.Spec) || j.Lifecycle().AtMostOnce {
		// Bidders refuse such a job's slot once it has been assigned, so ask about a different incarnation.
		lot.Call.Incarnation--
	}

	lot.Dry = true
	lot.Slots = []bidding.LotSlot{{Slot: slot, Epoch: bidding.MaxEpoch, Reason: lot.Reason, MayPreempt: true}}
	return lot, true
}

// candidates returns the nodes that have not left the cluster as auction candidates, sorted by ID. Nodes that cannot read the given job
// format are marked as too old.
func candidates(nodes map[api.NodeID]*world.Node, format int) []bidding.Candidate {
	out := make([]bidding.Candidate, 0, len(nodes))
	for id, n := range nodes {
		if n.Left {
			continue
		}

		tooOld := ""
		if !n.CanRead(format) {
			tooOld = fmt.Sprintf("runs orch %s, which does not support this job's options: upgrade the node", n.Version)
		}
		out = append(out, bidding.Candidate{
			ID: id, Name: n.Name, Alive: n.Alive, State: n.State, Cordoned: n.Cordoned(), Drivers: n.Drivers, Allow: n.Allow,
			Capacity: n.Capacity, Free: n.Free, Use: n.Use(), Tasks: n.Tasks, VersionTooOld: tooOld,
		})
	}

	slices.SortFunc(out, func(a, b bidding.Candidate) int { return strings.Compare(string(a.ID), string(b.ID)) })
	return out
}

// AwardToSend finalizes an award just before it is sent, noting whether this node has synced with the recipient. It returns a refusal
// if the job was removed during the auction, because the job record in the award could otherwise bring the job back.
func (au *Auctioneer) AwardToSend(recipient api.NodeID, award bidding.Award) (bidding.Award, *api.Refusal) {
	job, err := record.Unmarshal(award.Job)
	if err != nil {
		return award, malformed(err)
	}
	if cur, ok := au.cfg.Cluster.Get(job.Key); !ok || cur.Removed || cur.Stamp.Major != job.Stamp.Major {
		return award, &api.Refusal{Code: bidding.CodeNotWanted, Retry: bidding.RetryNever, Reason: "the job was removed during the auction"}
	}
	award.Unsynced = recipient != au.cfg.ID && !au.cfg.Cluster.Synced(recipient)
	return award, nil
}

// AnswerRecords returns the records in a node's answer to an award. They have to be merged into the table before [Auctioneer.Outcomes] is
// called.
func AnswerRecords(ans bidding.Answer) []gossip.Record {
	var recs []gossip.Record
	if job, err := record.Unmarshal(ans.Job); err == nil {
		recs = append(recs, job)
	}
	for _, s := range ans.Slots {
		if r, a := answerRecord(s); a != nil {
			recs = append(recs, r)
		}
	}
	return recs
}

// answerRecord returns the slot record in a response to an award, both raw and decoded. The assignment is nil if the record is missing
// or invalid.
func answerRecord(s bidding.AnswerSlot) (gossip.Record, *record.Assignment) {
	r, err := record.Unmarshal(s.Record)
	if err != nil {
		return gossip.Record{}, nil
	}
	a, err := record.DecodeAssignment(r)
	if err != nil {
		a = record.UnreadableSlot(r, err)
	}
	if a == nil || a.Key.Slot != s.Slot {
		return gossip.Record{}, nil
	}
	return r, a
}

// Outcomes interprets a node's response to an award. For each slot, it reports whether the node accepted it, and whether the slot still
// needs a task.
func (au *Auctioneer) Outcomes(bidder api.NodeID, award bidding.Award, answer bidding.Answer, now time.Time) []bidding.Outcome {
	bySlot := map[int]bidding.AnswerSlot{}
	for _, s := range answer.Slots {
		bySlot[s.Slot] = s
	}

	nodes := au.peers.nodes(now)
	job, once := au.awardsOnce(award)
	out := make([]bidding.Outcome, 0, len(award.Slots))
	for _, s := range award.Slots {
		if once {
			out = append(out, au.outcomeOnce(bidder, job.Slot(s.Slot), s, bySlot[s.Slot].Refusal))
			continue
		}

		o := bidding.Outcome{Slot: s.Slot, Refusal: bySlot[s.Slot].Refusal, Spare: bySlot[s.Slot].Spare, Headroom: bySlot[s.Slot].Headroom}
		if _, a := answerRecord(bySlot[s.Slot]); a != nil {
			n, j := nodes[a.Owner()], au.index.Jobs[a.Key.Job]
			o.Epoch = a.Epoch()

			// A task that has already failed still counts as accepted, so that the scheduler backs off before the next attempt.
			o.Accepted = a.Epoch() == s.Epoch && a.Owner() == bidder

			// For a job that freezes during partitions, an unreachable owner is assumed to be still running the task.
			frozen := j != nil && j.Spec.Frozen()
			serves := n != nil && (n.Up() || frozen && n.IsMember())
			o.Unserved = a.State != api.Complete && !(a.State.Live() && serves)
		}
		out = append(out, o)
	}
	return out
}
