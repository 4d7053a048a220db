package core

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// maxAuctions is how many auctions one node may hold at a time.
const maxAuctions = 16

// BeginAuction begins the auction a and returns its lot. It returns false if the job is changing at
// the moment or too many auctions are under way; the next plan asks for the auction again.
// Otherwise the caller has to end the auction with EndAuction.
func (c *Core) BeginAuction(a action.Auction, now time.Time) (bidding.Lot, bool) {
	j := c.index.Jobs[a.Job]
	job, ok := c.cfg.Cluster.Get(record.JobKey(a.Job))
	if len(c.auctions) >= maxAuctions || j == nil || !ok || j.Stamp.Compare(job.Stamp) != 0 {
		return bidding.Lot{}, false
	}
	w := c.view(now)
	lot := c.emptyLot(w, j, a)
	lot.JobRecord = record.Marshal(job)
	holders := w.PreferredNodesOf(j, a.Slots)
	for _, i := range a.Slots {
		reason := a.Reason
		if !a.Move {
			reason = w.WhyUnserved(j, c.index.Slot(j.Slot(i))).String()
		}
		lot.Slots = append(lot.Slots, c.lotSlot(w, j, i, holders, reason))
	}
	index.Own(c.index.Owned, &c.auctions)[a.Job] = true
	return lot, true
}

// emptyLot returns the lot for an auction of slots of j, without the slots: it says which nodes to
// ask, and what to ask them. The table need not have j.
func (c *Core) emptyLot(w *world.World, j *record.Job, a action.Auction) bidding.Lot {
	call := bidding.Call{
		Wire: wire.MaxVersion, Auction: c.cfg.NewID(), Job: j.Spec, Life: a.Incarnation, TemplateHash: j.Hash, Slots: a.Slots,
		Siblings: map[api.NodeID]int{}, Zones: map[string]int{},
	}
	call.Job.Ports = j.Spec.HostPorts() // the others take nothing of a node
	for i := range w.Wanted(j) {
		s := c.index.Slot(j.Slot(i))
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
	all, holders := candidates(w.Nodes, j.Format), w.PreferredNodesOf(j, a.Slots)
	able, lacking := w.OnlyHolders(j, a.Slots, holders, all)
	var ask, more []bidding.Candidate
	var notAsked []api.NotAsked
	if len(holders) == 0 {
		w.AnnotateCandidates(j, a.Slots, able)
		ask, notAsked, more = bidding.Shortlist(call, able, c.cfg.Random)
	}
	for some := range slices.Chunk(able, bidding.ShortlistBest) { // all are asked, since no other node can take what one has
		if len(holders) > 0 {
			yes, no, _ := bidding.Shortlist(call, some, c.cfg.Random)
			ask, notAsked = append(ask, yes...), append(notAsked, no...)
		}
	}
	lot := bidding.Lot{
		ID: call.Auction, Call: call, Candidates: ask, NotAsked: append(notAsked, lacking...), More: more, Known: len(all),
		Reason: a.Reason, Auctioneer: c.cfg.ID, AuctioneerName: c.cfg.Name, Boot: c.cfg.Boot, StopFirst: j.Spec.StopFirst(), Frozen: j.Spec.Frozen() || j.Lifecycle().AtMostOnce,
		Seed: rendezvous(call.Auction, c.cfg.ID),
	}
	if record.IsExclusive(j.Spec) {
		lot.Deadline = bidding.MaxDeadline // wait for all bids: any node may be the one that knows who has a slot
	}
	return lot
}

func (c *Core) lotSlot(w *world.World, j *record.Job, i int, holders []api.NodeID, reason string) bidding.LotSlot {
	k := j.Slot(i)
	a := c.index.Slot(k)
	s := bidding.LotSlot{Slot: i, Epoch: max(w.MemoryOf(k).Unanswered+1, c.nextEpoch(j, a)), Reason: reason, Barred: w.OtherHolders(j, k, holders)}
	if r, ok := c.cfg.Cluster.Get(k.Pin().Record()); ok {
		s.Home = record.Marshal(r)
	}
	if a == nil {
		return s
	}
	if a.StartedAt.IsZero() || a.State == api.Failed || w.Now.Sub(a.StartedAt) < record.SteadyAfter {
		s.Failures = a.Failures
	}
	if r, ok := c.cfg.Cluster.Get(k.Record()); ok {
		s.Record = record.Marshal(r)
	}
	return s
}

// EndAuction notes how an auction ended. ID is that of the lot. It returns the flow that asks owners to release slots, or nil
// if there are no such slots.
func (c *Core) EndAuction(a action.Auction, id string, result bidding.Result, now time.Time) *flow.Flow {
	releases := c.releases(a, result)
	delete(index.Own(c.index.Owned, &c.auctions), a.Job)
	j := c.index.Jobs[a.Job]
	slot := func(i int) record.SlotKey { return record.SlotKey{Job: a.Job, Incarnation: a.Incarnation, Slot: i} }
	silent := map[int]bool{}
	for _, u := range result.Unanswered {
		m := c.memoryOf(slot(u.Slot))
		m.Unanswered, silent[u.Slot] = max(m.Unanswered, u.Epoch), true
	}
	for _, placed := range result.Placed { // the node that accepted may have failed since, and its record with it
		if a := c.index.Slot(slot(placed.Slot)); a == nil || a.Epoch() < placed.Epoch {
			m := c.memoryOf(slot(placed.Slot))
			m.Unanswered = max(m.Unanswered, placed.Epoch)
		}
	}
	for _, left := range result.Unplaced {
		if j.Lifecycle().Global {
			left = ofOwnNode(left)
		}
		m := c.memoryOf(slot(left.Slot))
		if a.Move {
			c.stays(slot(left.Slot), m, left, now)
		} else if m.Vacancy != nil { // nil if the slot is served by now
			mayHave := silent[left.Slot] && j != nil && j.Spec.Frozen() || left.Refused(bidding.CodeRival)
			retry(m.Vacancy, left, id, mayHave, c.cfg.Random(), now)
			if c.cfg.Retried != nil {
				c.cfg.Retried(a.Job)
			}
		}
	}
	if len(releases) == 0 {
		return nil
	}
	return c.flow(func(f *nodeFlow) {
		for _, r := range releases {
			f.askRelease(r)
		}
	}).Flow
}

// retry notes that an auction found no taker for the slot, and sets when to hold the next one.
// MayHave says that another node may have the slot: its record may be on its way.
func retry(v *world.Vacancy, left bidding.UnplacedSlot, auction string, mayHave bool, random float64, now time.Time) {
	v.Tries++
	v.RetryAt, v.Why, v.AuctionID, v.StepIn = now.Add(bidding.Backoff(v.Tries, random)), left.Why, auction, false
	if back, some := sitsOut(left); some && now.Add(back).Before(v.RetryAt) {
		v.RetryAt = now.Add(back)
	}
	v.Room, v.RoomAt, v.HeardAt = waitsForRoom(left), time.Time{}, time.Time{}
	if lacksRoom(left) {
		v.RoomAt = now.Add(roomPause)
	}
	if mayHave {
		v.HeardAt = now.Add(spreadTime)
	}
	v.Since = now // a node that took over now leaves the slot to the coordinator for a while
}

// sitsOut returns how long it takes until a node may take the slot that sits out, since tasks of the job failed
// there, or since it has just joined, and whether there is such a node.
func sitsOut(left bidding.UnplacedSlot) (least time.Duration, some bool) {
	for _, r := range left.Refusals {
		if after := time.Duration(r.Refusal.After); slices.Contains([]string{bidding.CodeExcluded, codeNotSynced}, r.Refusal.Code) && after > 0 && (!some || after < least) {
			least, some = after, true
		}
	}
	return least, some
}

// lacksRoom reports whether the nodes that could take the slot all lack room for it. If some node
// still seems to have room, another try soon is worthwhile.
func lacksRoom(left bidding.UnplacedSlot) bool {
	return left.Refused(bidding.CodeNoRoom) && !slices.ContainsFunc(left.Refusals, func(r bidding.NodeRefusal) bool {
		return !slices.Contains([]string{bidding.CodeNoRoom, bidding.CodeNoDriver, codeDraining, codeCordoned}, r.Refusal.Code)
	})
}

// Sending returns an award as it is to be sent to a node now, or a refusal if the job has gone. A
// sync may have taken the job out of the table since the auction began, and the award must not
// bring it back.
func (c *Core) Sending(to api.NodeID, aw bidding.Award) (bidding.Award, *api.Refusal) {
	job, err := record.Unmarshal(aw.Job)
	if err != nil {
		return aw, malformed(err)
	}
	if cur, ok := c.cfg.Cluster.Get(job.Key); !ok || cur.Removed || cur.Stamp.Major != job.Stamp.Major {
		return aw, &api.Refusal{Code: bidding.CodeNotWanted, Retry: bidding.RetryNever, Reason: "the job has gone since the auction began"}
	}
	aw.Unsynced = to != c.cfg.ID && !c.cfg.Cluster.Synced(to)
	return aw, nil
}

// AnswerRecords returns the records that an answer carries. They have to be merged into the table
// before Outcomes is called.
func AnswerRecords(ans bidding.Answer) []gossip.Record {
	var recs []gossip.Record
	if job, err := record.Unmarshal(ans.Job); err == nil {
		recs = append(recs, job)
	}
	for _, s := range ans.Slots {
		if r, a := answered(s); a != nil {
			recs = append(recs, r)
		}
	}
	return recs
}

// answered returns the record that an answer has of a slot, or nil.
func answered(s bidding.AnswerSlot) (gossip.Record, *record.Assignment) {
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

// Outcomes returns what an answer says of each slot that was awarded.
func (c *Core) Outcomes(from api.NodeID, aw bidding.Award, ans bidding.Answer, now time.Time) []bidding.Outcome {
	bySlot := map[int]bidding.AnswerSlot{}
	for _, s := range ans.Slots {
		bySlot[s.Slot] = s
	}
	nodes := c.nodes(now)
	job, once := c.awardsOnce(aw)
	out := make([]bidding.Outcome, 0, len(aw.Slots))
	for _, s := range aw.Slots {
		if once {
			out = append(out, c.outcomeOnce(from, job.Slot(s.Slot), s, bySlot[s.Slot].Refusal))
			continue
		}
		o := bidding.Outcome{Slot: s.Slot, Refusal: bySlot[s.Slot].Refusal}
		if _, a := answered(bySlot[s.Slot]); a != nil {
			n, j := nodes[a.Owner()], c.index.Jobs[a.Key.Job]
			o.Epoch = a.Epoch()
			o.Accepted = a.Epoch() == s.Epoch && a.Owner() == from // even if it has failed by now: the plan waits before the next attempt
			frozen := j != nil && j.Spec.Frozen()                  // then the owner may only be out of reach, and still run the task
			serves := n != nil && (n.Up() || frozen && n.Member && !n.Left)
			o.Unserved = a.State != api.Complete && !(a.State.Live() && serves)
		}
		out = append(out, o)
	}
	return out
}

// dryLot returns the lot of an auction that awards nothing: it asks those nodes that may take a slot of j whether they would.
// Some says that there are any.
func (c *Core) dryLot(j *record.Job, slot int, reason string, now time.Time, may func(*world.Node) bool) (lot bidding.Lot, some bool) {
	w, nodes := c.view(now), map[api.NodeID]*world.Node{}
	for id, n := range w.Nodes {
		if may(n) {
			nodes[id] = n
		}
	}
	if len(nodes) == 0 {
		return lot, false
	}
	w.Nodes, w.Sidecars, w.Pins, w.Volumes = nodes, nil, nil, nil
	w.Slots = func(record.SlotKey) *record.Assignment { return nil } // no node has them yet
	lot = c.emptyLot(w, j, action.Auction{Job: j.Spec.Name, Incarnation: j.Incarnation(), Slots: []int{slot}, Reason: reason})
	lot.Dry = true
	lot.Slots = []bidding.LotSlot{{Slot: slot, Epoch: bidding.MaxEpoch, Reason: lot.Reason}}
	return lot, true
}
