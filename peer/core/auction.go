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

// BeginAuction begins the auction a, and returns its lot: the slots, the call for bids, and the nodes to ask. The caller holds the
// auction, and has to call [Auctioneer.EndAuction]. It returns false if the job is changing at the moment or too many auctions are under
// way; the next tick asks for the auction again.
func (au *Auctioneer) BeginAuction(a action.Auction, now time.Time) (bidding.Lot, bool) {
	j := au.index.Jobs[a.Job]
	job, ok := au.cfg.Cluster.Get(record.JobKey(a.Job))
	if len(au.auctions) >= maxAuctions || j == nil || !ok || j.Stamp.Compare(job.Stamp) != 0 {
		return bidding.Lot{}, false
	}
	if j.HasCanaries() {
		j = j.ForSlot(a.Slots[0]) // all slots of an auction want the same version
	}

	w := au.view(now)
	lot := au.emptyLot(w, j, a)
	lot.JobRecord = record.Marshal(job)
	holders := w.PreferredNodesOf(j, a.Slots)
	for _, i := range a.Slots {
		why := reason.FromText(a.Reason)
		if !a.Move {
			why = w.WhyUnserved(j, au.index.Slot(j.Slot(i)))
		} else if a.To != "" {
			why = reason.Stored(a.Reason, reason.KindRebalanced)
		} else if a.Spare {
			why = reason.Stored(a.Reason, reason.KindSpare)
		}
		lot.Slots = append(lot.Slots, au.lotSlot(w, j, i, holders, why))
	}

	index.Own(au.index.Owned, &au.auctions)[a.Job] = true
	return lot, true
}

// emptyLot returns the lot for an auction of slots of j, without the slots: it says which nodes to ask, and what to ask them. The table
// need not have j.
func (au *Auctioneer) emptyLot(w *world.World, j *record.Job, a action.Auction) bidding.Lot {
	call := bidding.Call{
		Wire: wire.MaxVersion, Auction: au.cfg.NewID(), Job: j.Spec, Incarnation: a.Incarnation, TemplateHash: j.Hash, Slots: a.Slots,
		Siblings: map[api.NodeID]int{}, Zones: map[string]int{}, Size: capacity.Sizes(w).SizeInCall(j, a.Slots),
	}

	call.Job.Ports = j.Spec.HostPorts() // the others take nothing of a node
	for i := range w.Wanted(j) {
		s := au.index.Slot(j.Slot(i))
		if s == nil || !s.State.Live() || slices.Contains(a.Slots, i) {
			continue
		}
		if n := w.Nodes[s.Owner()]; n != nil && n.Alive {
			call.Siblings[s.Owner()]++
			call.Zones[n.ZoneOf(j)]++
		}
	}

	for _, n := range w.Nodes {
		if n.Alive {
			call.Zones[n.ZoneOf(j)] += 0 // so that all zones are there
		}
	}
	if j.Spec.SpreadOver == "" {
		delete(call.Zones, "")
	}

	all := candidates(w.Nodes, j.Format)
	if a.Spare || w.Bug == planted.SkipsSilentBidders { // in any other auction, a silent node may be the one that has the data
		all = slices.DeleteFunc(all, func(n bidding.Candidate) bool { return w.Node(n.ID).IsSilent() })
	}

	preemption := capacity.Preemption(w)
	call.MayPreempt = a.To == "" && !a.Spare && slices.ContainsFunc(a.Slots, func(i int) bool { return preemption.MayPreempt(j, j.Slot(i)) })
	if call.MayPreempt {
		notePreemptible(all, preemption.Victims(&j.Spec))
	}

	holders := w.PreferredNodesOf(j, a.Slots)
	able, lacking := w.OnlyHolders(j, a.Slots, holders, all)
	var ask, more []bidding.Candidate
	var notAsked []api.NotAsked
	if len(holders) == 0 {
		w.AnnotateCandidates(j, a.Slots, able)
		onlyChosen(w, a, able)
		ask, notAsked, more = bidding.Shortlist(call, able, au.cfg.Random)
	}

	for some := range slices.Chunk(able, bidding.ShortlistBest) { // all are asked, since no other node can take what one has
		if len(holders) > 0 {
			asked, skipped, _ := bidding.Shortlist(call, some, au.cfg.Random)
			ask, notAsked = append(ask, asked...), append(notAsked, skipped...)
		}
	}

	lot := bidding.Lot{
		ID: call.Auction, Call: call, Candidates: ask, NotAsked: append(notAsked, lacking...), More: more, Known: len(all),
		Reason: a.Reason, Auctioneer: au.cfg.ID, AuctioneerName: au.cfg.Name, Boot: au.cfg.Boot, StopFirst: j.Spec.StopFirst(),
		Frozen: j.Spec.Frozen() || j.Lifecycle().AtMostOnce,
		Seed:   world.Rendezvous(call.Auction, au.cfg.ID),
	}
	if record.IsExclusive(j.Spec) {
		lot.Deadline = bidding.MaxDeadline // wait for all bids: any node may be the one that knows who has a slot
	}
	return lot
}

// lotSlot returns what an auction says about slot i of j: the epoch to award, the slot's record and pin, and its failures. Holders are
// the nodes that data tie the auction's slots to.
func (au *Auctioneer) lotSlot(w *world.World, j *record.Job, i int, holders []api.NodeID, why *reason.Reason) bidding.LotSlot {
	k := j.Slot(i)
	a := au.index.Slot(k)
	s := bidding.LotSlot{
		Slot: i, Epoch: max(w.MemoryOf(k).Unanswered+1, au.nextEpoch(j, a)), Barred: w.BarredNodes(j, k, holders),
		Reason: why.String(), ReasonCode: string(why.Kind()),
		MayPreempt: why.Kind() != reason.KindSpare && capacity.Preemption(w).MayPreempt(j, k),
	}

	if r, ok := au.cfg.Cluster.Get(k.Pin().Record()); ok {
		s.Pin = record.Marshal(r)
	}
	if a == nil {
		return s
	}
	if a.StartedAt.IsZero() || a.State == api.Failed || w.Now.Sub(a.StartedAt) < record.SteadyAfter {
		s.Failures = a.Failures
	}

	if r, ok := au.cfg.Cluster.Get(k.Record()); ok {
		s.Record = record.Marshal(r)
	}
	return s
}

// dryLot returns the lot of a dry auction, which awards nothing. It asks the nodes that pass the filter may whether they would take a
// slot of j, regardless of where the data is. It returns false if no node passes.
func (au *Auctioneer) dryLot(
	j *record.Job, slot int, reason string, now time.Time, may func(*world.Node) bool,
) (lot bidding.Lot, some bool) {
	j = j.ForSlot(slot)
	w, nodes := au.view(now), map[api.NodeID]*world.Node{}
	for id, n := range w.Nodes {
		if may(n) {
			nodes[id] = n
		}
	}

	if len(nodes) == 0 {
		return lot, false
	}

	w.Nodes = nodes
	w.Sidecars = nil
	w.Pins = nil
	w.Anonymous = nil
	w.Volumes = nil
	w.Slots = func(record.SlotKey) *record.Assignment { return nil } // no node has them yet
	lot = au.emptyLot(w, j, action.Auction{Job: j.Spec.Name, Incarnation: j.Incarnation(), Slots: []int{slot}, Reason: reason})
	if record.IsExclusive(j.Spec) || j.Lifecycle().AtMostOnce {
		lot.Call.Incarnation-- // bidders refuse a slot of such a job that a node has had, so ask for one that none has
	}

	lot.Dry = true
	lot.Slots = []bidding.LotSlot{{Slot: slot, Epoch: bidding.MaxEpoch, Reason: lot.Reason, MayPreempt: true}}
	return lot, true
}

// candidates returns all nodes that have not left as candidates for an auction, sorted by id. Those that cannot read a job record of that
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

// AwardToSend returns an award as it is to be sent to the node to now, or a refusal if its job has gone from the table since the auction
// began. The award carries the job's record, and must not bring a removed job back.
func (au *Auctioneer) AwardToSend(to api.NodeID, aw bidding.Award) (bidding.Award, *api.Refusal) {
	job, err := record.Unmarshal(aw.Job)
	if err != nil {
		return aw, malformed(err)
	}
	if cur, ok := au.cfg.Cluster.Get(job.Key); !ok || cur.Removed || cur.Stamp.Major != job.Stamp.Major {
		return aw, &api.Refusal{Code: bidding.CodeNotWanted, Retry: bidding.RetryNever, Reason: "the job was removed during the auction"}
	}
	aw.Unsynced = to != au.cfg.ID && !au.cfg.Cluster.Synced(to)
	return aw, nil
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

// answerRecord returns the record of a slot in an answer to an award, raw and decoded. The assignment is nil if there is no valid one.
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

// Outcomes returns for each slot of an award whether the node from has accepted it and whether it is still unserved, going by that node's
// answer.
func (au *Auctioneer) Outcomes(from api.NodeID, aw bidding.Award, ans bidding.Answer, now time.Time) []bidding.Outcome {
	bySlot := map[int]bidding.AnswerSlot{}
	for _, s := range ans.Slots {
		bySlot[s.Slot] = s
	}

	nodes := au.peers.nodes(now)
	job, once := au.awardsOnce(aw)
	out := make([]bidding.Outcome, 0, len(aw.Slots))
	for _, s := range aw.Slots {
		if once {
			out = append(out, au.outcomeOnce(from, job.Slot(s.Slot), s, bySlot[s.Slot].Refusal))
			continue
		}

		o := bidding.Outcome{Slot: s.Slot, Refusal: bySlot[s.Slot].Refusal, Spare: bySlot[s.Slot].Spare, Headroom: bySlot[s.Slot].Headroom}
		if _, a := answerRecord(bySlot[s.Slot]); a != nil {
			n, j := nodes[a.Owner()], au.index.Jobs[a.Key.Job]
			o.Epoch = a.Epoch()
			o.Accepted = a.Epoch() == s.Epoch && a.Owner() == from // even if it has failed by now: the plan waits before the next attempt
			frozen := j != nil && j.Spec.Frozen()                  // then the owner may only be out of reach, and still run the task
			serves := n != nil && (n.Up() || frozen && n.IsMember())
			o.Unserved = a.State != api.Complete && !(a.State.Live() && serves)
		}
		out = append(out, o)
	}
	return out
}
