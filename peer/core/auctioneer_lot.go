package core

import (
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/capacity"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// maxAuctions is how many auctions one node may hold at a time.
const maxAuctions = 16

// BeginAuction marks a job as being auctioned, and returns the tasks to place, the request for bids and the nodes to ask.
// The caller runs the auction and must then call [Auctioneer.EndAuction]. It returns false if the auction has to wait for
// a later tick.
func (au *Auctioneer) BeginAuction(auction action.Auction, now time.Time) (bidding.Lot, bool) {
	if len(au.auctions) >= maxAuctions {
		return bidding.Lot{}, false
	}

	job := au.index.Job(auction.Job)
	jobRecord, ok := au.cfg.Cluster.Get(record.JobKey(auction.Job))
	if job == nil || !ok {
		return bidding.Lot{}, false
	}
	if job.Stamp.Compare(jobRecord.Stamp) != 0 {
		return bidding.Lot{}, false // the job is being changed
	}
	if auction.LastGood {
		job = job.PreviousVersion()
	} else if job.HasCanaries() {
		job = job.VersionForSlot(auction.Slots[0]) // all slots of an auction want the same version
	}

	w := au.view(now)
	lot := au.emptyLot(w, job, auction)
	lot.JobRecord = record.Marshal(jobRecord)
	if count := job.CurrentCount(); count != nil {
		lot.CountRecord = au.table.encodedRecord(count.Key.TableKey())
	}

	preferredNodes := w.PreferredNodesOf(job, auction.Slots)
	for _, slot := range auction.Slots {
		why := au.auctionReason(w, job, auction, slot)
		lot.Slots = append(lot.Slots, au.lotSlot(w, job, slot, preferredNodes, why))
	}
	au.safeguardReplacements(w, auction, lot.Slots)
	restrictLot(w, job, &lot, au.takeSearch(auction))

	au.markAuctionRunning(auction.Job)
	return lot, true
}

// markAuctionRunning adds the job to the copy-on-write set of running auctions.
func (au *Auctioneer) markAuctionRunning(job string) {
	running := index.Writable(au.index.Owned, &au.auctions)
	running[job] = true
}

// markAuctionDone removes the job from the copy-on-write set of running auctions.
func (au *Auctioneer) markAuctionDone(job string) {
	running := index.Writable(au.index.Owned, &au.auctions)
	delete(running, job)
}

// auctionSlotKey returns the key for a slot of the auctioned job.
func auctionSlotKey(auction action.Auction, slot int) record.SlotKey {
	return record.SlotKey{Job: auction.Job, Incarnation: auction.Incarnation, Slot: slot}
}

// auctionReason returns why a slot is being auctioned.
func (au *Auctioneer) auctionReason(w *world.World, job *record.Job, auction action.Auction, slot int) *reason.Reason {
	if !auction.Move && auction.To != "" {
		return reason.FromText(auction.Reason)
	}
	if !auction.Move {
		assignment := au.index.Slot(job.Slot(slot))
		return w.RoomFor(job.Slot(slot)).WithMoves(w.WhyUnserved(job, assignment))
	}
	if auction.To != "" {
		return reason.Stored(auction.Reason, reason.KindRebalanced)
	}
	if auction.LastGood {
		return reason.Stored(auction.Reason, reason.KindLastGood)
	}
	if auction.Spare {
		return reason.Stored(auction.Reason, reason.KindSpare)
	}
	return w.RoomFor(job.Slot(slot)).WithMoves(reason.FromText(auction.Reason))
}

// emptyLot prepares an auction: it builds the request for bids and chooses the nodes to ask. The caller adds the tasks to
// place. The job does not have to be stored yet.
func (au *Auctioneer) emptyLot(w *world.World, job *record.Job, auction action.Auction) bidding.Lot {
	call := au.newCall(w, job, auction)
	all := auctionCandidates(w, auction)
	if call.MayPreempt {
		victims := capacity.Preemption(w).Victims(&job.Spec)
		notePreemptible(all, victims)
	}

	lot := bidding.Lot{
		ID:             call.Auction,
		Call:           call,
		NodeCount:      len(all),
		NodeStarting:   anyNodeStarting(w),
		Reason:         auction.Reason,
		Auctioneer:     au.cfg.ID,
		AuctioneerName: au.cfg.Name,
		Boot:           au.cfg.Boot,
		StopFirst:      job.Spec.StopFirst(),
		Frozen:         w.IsFrozen(job, 0) || job.Lifecycle().AtMostOnce,
		Seed:           world.Rendezvous(call.Auction, au.cfg.ID),
	}
	if record.IsExclusive(job.Spec) {
		lot.Deadline = bidding.MaxDeadline // wait for all bids: any node may be the one that knows who has a slot
	}

	// Any node may have a volume that this cluster does not know yet, so no bid must be missed.
	newVolumes := au.volumes.NewVolumes(call)
	searchesVolumes := len(newVolumes) > 0
	if searchesVolumes {
		lot.Deadline = bidding.SlowBidDeadline

		// Jobs that share a new volume break ties alike, so that two nodes do not race to create it.
		lot.Seed = world.FNV1a(world.FNVOffset, slices.Min(newVolumes))
	}

	preferredNodes := w.PreferredNodesOf(job, auction.Slots)
	eligible, ineligible := w.RestrictToHolders(job, auction.Slots, preferredNodes, all)
	tiedToNodes := len(preferredNodes) > 0
	if !tiedToNodes {
		w.AnnotateCandidates(job, auction.Slots, eligible)
		restrictToTarget(w, auction, eligible)
	}

	if tiedToNodes || searchesVolumes {
		// Ask every eligible node, because a shortlist could omit the one with the data.
		lot.Candidates, lot.NotAsked = au.shortlistAll(call, eligible)
	} else {
		lot.Candidates, lot.NotAsked, lot.Fallbacks = bidding.Shortlist(call, eligible, au.cfg.Random)
	}
	lot.NotAsked = append(lot.NotAsked, ineligible...)

	// A node that is starting or down may have drivers that it has not reported.
	mayHaveDriver := func(node api.NotAsked) bool {
		return !w.WhyCannotRun(w.Node(node.Node), job).Is(reason.DriverMissing)
	}
	hasHadDriver := func(notAsked api.NotAsked) bool {
		node := w.Node(notAsked.Node)
		_, isLost := node.LostDrivers[job.Spec.Driver]
		return isLost || node.HasDriver(job.Spec.Driver) || len(node.Drivers) == 0
	}
	if len(lot.Candidates) == 0 && len(lot.NotAsked) > 0 && !lot.NodeStarting {
		lot.DriverMissing = !slices.ContainsFunc(lot.NotAsked, mayHaveDriver)
		lot.DriverUnseen = !slices.ContainsFunc(lot.NotAsked, hasHadDriver)
	}
	return lot
}

// anyNodeStarting reports whether a node cannot bid yet, because its agent is starting or has only just joined.
func anyNodeStarting(w *world.World) bool {
	for _, node := range w.Nodes {
		if node.Alive && node.State == world.StateStarting {
			return true
		}

		// A new member's record can arrive before gossip reports the node alive.
		justJoined := w.Now.Sub(time.UnixMilli(node.Joined)) < propagationTime
		if justJoined && !node.Alive && !node.Contact.Seen {
			return true
		}
	}
	return false
}

// newCall builds the call for bids for an auction.
func (au *Auctioneer) newCall(w *world.World, job *record.Job, auction action.Auction) bidding.Call {
	call := bidding.Call{
		Wire:         wire.MaxVersion,
		Auction:      au.cfg.NewID(),
		Job:          job.Spec,
		Incarnation:  auction.Incarnation,
		TemplateHash: job.Hash,
		Slots:        auction.Slots,
		TaskSize:     capacity.Sizes(w).SizeInCall(job, auction.Slots),
		Weights:      w.Weights,
	}
	call.Job.Ports = job.Spec.HostPorts() // other ports reserve nothing on a node
	call.Siblings, call.Zones = au.countSiblings(w, job, auction.Slots)
	call.MayPreempt = auctionMayPreempt(w, job, auction)
	return call
}

// countSiblings counts the job's live tasks per node and per zone, so that bids can favor an even spread. The tasks being
// auctioned are not counted.
func (au *Auctioneer) countSiblings(w *world.World, job *record.Job, auctioned []int) (map[api.NodeID]int, map[string]int) {
	byNode := map[api.NodeID]int{}
	byZone := map[string]int{}
	for _, node := range w.Nodes {
		if node.Alive {
			byZone[node.ZoneOf(job)] = 0 // include zones without tasks
		}
	}

	for slot := range w.DesiredSlots(job) {
		assignment := au.index.Slot(job.Slot(slot))
		if assignment == nil || !assignment.State.Live() {
			continue
		}
		if slices.Contains(auctioned, slot) {
			continue
		}

		owner := w.Nodes[assignment.Owner()]
		if owner != nil && owner.Alive {
			byNode[assignment.Owner()]++
			byZone[owner.ZoneOf(job)]++
		}
	}

	if job.Spec.SpreadOver == "" {
		delete(byZone, "") // by default, nodes without a zone do not form one
	}
	return byNode, byZone
}

// auctionMayPreempt reports whether any task in the auction may stop lower-priority tasks to get their capacity. Auctions
// that rebalance a task, or add a spare for a task on an unresponsive node, never may.
func auctionMayPreempt(w *world.World, job *record.Job, auction action.Auction) bool {
	isRebalance := auction.Move && auction.To != ""
	if isRebalance || auction.Spare {
		return false
	}

	preemption := capacity.Preemption(w)
	for _, slot := range auction.Slots {
		if preemption.MayPreempt(job, job.Slot(slot)) {
			return true
		}
	}
	return false
}

// auctionCandidates returns the nodes to consider for an auction. Unresponsive nodes are normally included, because one
// of them may have the task's data. They are left out when placing a spare: a second instance for a task on such a node.
func auctionCandidates(w *world.World, auction action.Auction) []bidding.Candidate {
	all := candidates(w.Nodes)
	isSilent := func(candidate bidding.Candidate) bool { return w.Node(candidate.ID).IsSilent() }

	if auction.Spare && !auction.LastGood {
		barred := w.NodesBarredFromSpare(w.Job(auction.Job), auctionSlotKey(auction, auction.Slots[0])) // the slots have one owner
		all = slices.DeleteFunc(all, func(candidate bidding.Candidate) bool { return barred[candidate.ID] })
	}
	if auction.Spare {
		return slices.DeleteFunc(all, isSilent)
	}
	return all
}

// shortlistAll splits the nodes into those to ask and those that cannot take the job, without limiting their number.
func (au *Auctioneer) shortlistAll(
	call bidding.Call, nodes []bidding.Candidate,
) (ask []bidding.Candidate, notAsked []api.NotAsked) {
	// The batches are small enough that Shortlist keeps every eligible node.
	for batch := range slices.Chunk(nodes, bidding.ShortlistBest) {
		eligible, skipped, _ := bidding.Shortlist(call, batch, au.cfg.Random)
		ask = append(ask, eligible...)
		notAsked = append(notAsked, skipped...)
	}
	return ask, notAsked
}

// lotSlot describes one task to be auctioned: the number of its next attempt, the nodes that must not run it, and the
// records that the winner needs. The preferred nodes are those to which any of the auction's tasks is tied, usually by
// data.
func (au *Auctioneer) lotSlot(
	w *world.World, job *record.Job, slot int, preferredNodes []api.NodeID, why *reason.Reason,
) bidding.LotSlot {
	key := job.Slot(slot)
	assignment := au.index.Slot(key)
	unansweredEpoch := w.SlotMemoryOf(key).UnansweredEpoch // may have been accepted, so it must not be reused
	pinRecordKey := key.PinKey().TableKey()                // the pin says which node has the task's data

	entry := bidding.LotSlot{
		Slot:       slot,
		Epoch:      max(unansweredEpoch+1, au.nextEpoch(job, assignment)),
		Barred:     w.BarredNodes(job, key, preferredNodes),
		Reason:     why.String(),
		ReasonCode: string(why.Kind()),
		MayPreempt: !why.Kind().IsSpare() && capacity.Preemption(w).MayPreempt(job, key),
		Pin:        au.table.encodedRecord(pinRecordKey),
	}
	if assignment != nil {
		entry.Failures = failuresToCarryOver(job, assignment, w.Now)
		entry.Record = au.table.encodedRecord(key.TableKey())
		if w.Node(assignment.Owner()).IsHostDown() {
			entry.HostDown = assignment.Owner()
		}
	}
	return entry
}

// failuresToCarryOver returns the assignment's failure count, or 0 if its task has since run stably. A restarted batch job
// starts from 0 too, so that its few attempts do not wait for the backoff of the earlier ones.
func failuresToCarryOver(job *record.Job, assignment *record.Assignment, now time.Time) int {
	if job.Lifecycle().Batch && !assignment.IsUpToDate(job) {
		return 0
	}

	ranLongEnough := !assignment.StartedAt.IsZero() && now.Sub(assignment.StartedAt) >= record.SteadyAfter
	if ranLongEnough && assignment.State != api.Failed {
		return 0
	}
	return assignment.Failures
}

// dryLot prepares a trial auction, which places nothing. The auction asks the nodes that pass the filter whether they
// would run the task, regardless of where its data is. It returns false if no node passes.
func (au *Auctioneer) dryLot(
	job *record.Job, slot int, why string, now time.Time, filter func(*world.Node) bool,
) (bidding.Lot, bool) {
	version := job.VersionForSlot(slot)
	w := au.unconstrainedView(now, filter)
	if len(w.Nodes) == 0 {
		return bidding.Lot{}, false
	}

	lot := au.emptyLot(w, version, action.Auction{
		Job:         version.Spec.Name,
		Incarnation: version.Incarnation(),
		Slots:       []int{slot},
		Reason:      why,
	})
	if record.IsExclusive(version.Spec) || version.Lifecycle().AtMostOnce {
		// Nodes refuse such a task while it is assigned, so pose as an earlier job with the same name.
		lot.Call.Incarnation--
	}

	lot.Dry = true
	lot.Slots = []bidding.LotSlot{{Slot: slot, Epoch: bidding.MaxEpoch, Reason: lot.Reason, MayPreempt: true}}
	return lot, true
}

// unconstrainedView returns a view of the cluster with only the nodes that pass the filter. It hides everything that could
// tie a slot to a node.
func (au *Auctioneer) unconstrainedView(now time.Time, filter func(*world.Node) bool) *world.World {
	w := au.view(now)
	nodes := map[api.NodeID]*world.Node{}
	for id, node := range w.Nodes {
		if filter(node) {
			nodes[id] = node
		}
	}

	w.Nodes = nodes
	w.Sidecars = nil
	w.PinRecord = nil
	w.AnonymousRecord = nil
	w.Volumes = nil
	w.AssignmentOf = func(record.SlotKey) *record.Assignment { return nil } // treat all slots as unassigned
	return w
}

// candidates returns the nodes that have not left the cluster as auction candidates, sorted by ID.
func candidates(nodes map[api.NodeID]*world.Node) []bidding.Candidate {
	out := make([]bidding.Candidate, 0, len(nodes))
	for id, node := range nodes {
		if node.Left {
			continue
		}

		out = append(out, bidding.Candidate{
			ID:       id,
			Name:     node.Name,
			Alive:    node.Alive,
			State:    node.State,
			Cordoned: node.Cordoned(),
			Capacity: node.Capacity,
			Free:     node.Free,
			Use:      node.UnreservedUse(),
			Tasks:    node.Tasks,
		})
	}

	slices.SortFunc(out, func(a, b bidding.Candidate) int { return strings.Compare(string(a.ID), string(b.ID)) })
	return out
}

// AwardToSend finalizes an award just before it is sent, noting whether this node has synced with the recipient. It
// returns a refusal if the job was removed during the auction, because the job record in the award could otherwise bring
// the job back.
//
// Slots that a node has accepted since the auction began are withdrawn from the award. If none remains, the award is refused.
func (au *Auctioneer) AwardToSend(recipient api.NodeID, award bidding.Award) (bidding.Award, *api.Refusal) {
	job, err := record.Unmarshal(award.Job)
	if err != nil {
		return award, malformed(err)
	}

	current, exists := au.cfg.Cluster.Get(job.Key)
	recreated := current.Stamp.Major != job.Stamp.Major
	if !exists || current.Removed || recreated {
		return award, permanentRefusal(bidding.CodeNotWanted, "the job was removed during the auction")
	}

	// A winner's record can arrive although its response is late or lost. Another award would start the task twice.
	taken := temporaryRefusal(bidding.CodeWithdrawn, time.Second, "the task was already placed")
	var open []bidding.AwardSlot
	var withdrawn []bidding.Outcome
	for _, slot := range award.Slots {
		key, _ := awardKey(job, slot.Slot)
		if au.wasPlacedMeanwhile(au.index.Slot(key), slot, recipient) {
			withdrawn = append(withdrawn, bidding.Outcome{Slot: slot.Slot, Refusal: taken})
		} else {
			open = append(open, slot)
		}
	}
	if len(open) == 0 {
		return award, taken
	}

	award.Slots = open
	award.Withdrawn = withdrawn
	award.Unsynced = recipient != au.cfg.ID && !au.cfg.Cluster.Synced(recipient)
	return award, nil
}

// wasPlacedMeanwhile reports whether a live node runs or starts an attempt that the auction did not know when it began. The current
// assignment of the slot may be nil.
func (au *Auctioneer) wasPlacedMeanwhile(current *record.Assignment, slot bidding.AwardSlot, recipient api.NodeID) bool {
	if current == nil || !current.Accepted() || !current.State.Live() {
		return false
	}
	if current.Owner() == recipient && current.Epoch() == slot.Epoch {
		return false // the award is a repeat, which its winner only confirms
	}

	atStart, _ := record.Unmarshal(slot.Record) // without a record, the epoch is 0
	isNewAttempt := current.Epoch() > record.EpochOf(atStart.Stamp.Major)
	return isNewAttempt && au.peers.GoneSince(current.Owner()).IsZero()
}
