package core

import (
	"cmp"
	"maps"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core/capacity"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// Accept decides whether this node takes each slot of an award. Accepted slots count against the node's capacity immediately. The
// caller must already have merged the award's records (see [AwardRecords]) into the table. The lost volumes are the volumes from
// [volumes.Manager.VolumesHere] that are missing from the engine.
//
// The first result holds new records for the accepted slots, and for the declined slots of an at-most-once job. They must be on disk
// before [Bidder.Answer] is sent. The second result has one refusal per slot, which is nil if the slot was accepted.
func (bd *Bidder) Accept(
	auctioneer api.NodeID, award bidding.Award, job gossip.Record, lostVolumes []string, now time.Time,
) ([]gossip.Record, []*api.Refusal) {
	w := bd.view(now)
	refusals := make([]*api.Refusal, len(award.Slots))
	var out []gossip.Record
	var kept bidding.WithheldCapacity
	for i, s := range award.Slots {
		k, ok := awardKey(job, s.Slot)
		if !ok {
			refusals[i] = &api.Refusal{Code: bidding.CodeMalformed, Retry: bidding.RetryNever, Reason: "no such slot"}
			continue
		}

		view := bd.slotView(w, k, job)
		view.DataElsewhere = bd.gateAward(w, k, lostVolumes)
		view.LastSeq = bd.awards.Note(bidding.SeqKey{Auctioneer: auctioneer, Boot: award.Boot,
			Job: k.Job, Incarnation: k.Incarnation, Slot: k.Slot}, award.Seq)
		view.Rival = bd.rival(auctioneer, k, now)

		// Only tests and the simulator inject faults.
		if bd.faults.Standing != nil {
			bd.faults.Standing(&view)
		}

		j := bd.table.jobFor(k)
		if i == 0 {
			// The capacity withheld for other jobs is the same for all slots of the award.
			kept = bd.withheldFrom(w, &view.Job, k)
		}
		b := bd.stateFor(w, view.Job, k.Incarnation, hashOf(j), []int{s.Slot})
		b.Kept = kept

		// The award depends on spare memory, so check the current usage. Only the simulator sets the planted bug.
		if s.IfSpare > 0 && w.Bug != planted.TrustsOldBids {
			b.Use = bd.usage.useInScores(now)
		}

		verdict := bidding.DecideAward(award, s, view, b)
		refusals[i] = verdict.Refusal

		// A declined slot is awarded again. That is safe only if no container shows that this attempt has started.
		if verdict.Refusal != nil && view.LabelEpoch < s.Epoch {
			if r, ok := bd.decline(k, s.Epoch, verdict.Refusal.Reason, now); ok {
				out = append(out, r)
			}
		}
		if !verdict.Accept || verdict.Already {
			continue
		}

		r, err := bd.acceptedRecord(w, j, k, auctioneer, award, s, verdict)
		if err != nil {
			refusals[i] = malformed(err)
			continue
		}

		// Commit the slot. If the ledger has no other attempt for it, the ledger can be updated without a full recount.
		bd.preempt(verdict.Victims, j, k, now)
		onlyAttempt := view.LabelEpoch == 0 && !(view.Known && view.Owner == bd.cfg.ID) // no local container or assignment
		bd.table.applyRecord(r, now)
		if onlyAttempt {
			bd.ledger.noteAccepted(j, k)
		}
		out = append(out, r)
	}
	return out, refusals
}

// acceptedRecord builds the assignment record with which this node accepts an awarded slot. The record carries over the relevant
// history from the slot's previous assignment, such as anonymous volumes, recent crashes and required ports.
func (bd *Bidder) acceptedRecord(
	w *world.World, j *record.Job, k record.SlotKey,
	auctioneer api.NodeID, award bidding.Award, slot bidding.AwardSlot, verdict bidding.Verdict,
) (gossip.Record, error) {
	a := &record.Assignment{
		State: api.Accepted, Hash: j.Hash, Failures: slot.Failures, StopFirst: verdict.StopFirst,
		Auction: award.Auction, Auctioneer: auctioneer,
		WinReason: reason.Cut(slot.Won, 100), AcceptedAt: w.Now, Key: k, Prepared: bd.prefetcher.isPrepared(j),
		Stamp: gossip.Stamp{Major: slot.Epoch, Mid: string(bd.cfg.ID), Minor: 1, Writer: string(bd.writer)},
	}

	a.SetAuctionReason(reason.Stored(slot.Reason, reason.Kind(slot.ReasonCode)))
	a.SetReason(reason.FromText(slot.Reason))
	if len(verdict.Victims) > 0 {
		p := bidding.PreemptionOf(verdict.Victims)
		a.SetReason(reason.New(reason.AwaitsPreemption, p))
		a.WinReason = reason.New(reason.WonByPreempting, p).String()
	}

	old := bd.index.Slot(k)
	a.WorkingSet = capacity.Sizes(w).ExpectedWorkingSet(j, k.Slot)
	a.Since = slot.Epoch
	if old != nil && old.Owner() == bd.cfg.ID && !old.Declined {
		// The slot stays on this node. Keep track of its anonymous volumes even if this attempt never runs.
		a.AnonymousVolumes, a.Since = old.AnonymousVolumes, cmp.Or(old.Since, old.RunEpoch())
	}
	if old != nil && old.Hash == j.Hash && (old.State == api.Failed || w.Now.Sub(old.Crashes.Last) < record.SteadyAfter) {
		a.Crashes = old.Crashes
	}

	if old != nil && old.Preemptions.Recent(w.Now) > 0 {
		a.Preemptions = old.Preemptions
	}
	if !j.Spec.StopFirst() {
		a.OwnsNetwork = len(bd.index.Sidecars[k.Job]) > 0
		if !verdict.StopFirst {
			// The old instance keeps serving until the new one is ready.
			a.Earlier = w.EarlierOf(old)
		}
	}

	inheritPorts(w, j, a, old)
	a.Replaces = replacedTemplate(j, old, a.RequiresPorts() && !a.PortsDeferred)
	if a.AuctionKind == reason.KindRebalanced && w.Bug != planted.RebalancesUnproven {
		// Monitor a rebalanced task like an update, since the old instance can keep serving. Only the simulator sets the planted bug.
		a.Replaces = j.Hash
	}
	return a.Record(w.Now)
}

// replacedTemplate returns the template hash that last worked in a slot, for the Replaces field of a new attempt. Setting that field means
// that the new task is monitored before it counts as good. The result is "" if no monitoring is needed. After a rollback, the restored
// version is monitored again. The old assignment may be nil, and needsPorts tells whether the attempt must open ports.
func replacedTemplate(j *record.Job, old *record.Assignment, needsPorts bool) string {
	if old == nil || j.Lifecycle().Batch || j.Spec.Monitor() == 0 && !needsPorts {
		return ""
	}

	lastGood := old.LastGood()
	rolledBack := j.Rollback != nil && (old.Hash != j.Hash || old.State == api.Failed)
	if lastGood == j.Hash && !rolledBack {
		return ""
	}
	return lastGood
}

// slotView collects what this node knows about an awarded slot from the table, the cluster membership and its own containers. The job
// record is the one that arrived with the award.
func (bd *Bidder) slotView(w *world.World, k record.SlotKey, jobRecord gossip.Record) bidding.SlotView {
	j := bd.table.jobFor(k)
	view := bidding.SlotView{Incarnation: k.Incarnation}
	if j != nil {
		view.Job = bd.machine.withAddresses(j.Spec)

		// If the job's latest record is unreadable, the index holds an older version.
		view.SameJob = j.Stamp.Compare(jobRecord.Stamp) == 0 && bd.index.CanRead(k.Job)
		view.Wanted = j.Incarnation() == k.Incarnation && w.Wants(j, k.Slot)
		view.NotPrepared = bd.prefetcher.unprepared(j, w.Now)
	}

	a := bd.index.Slot(k)
	if a != nil {
		view.Known = true
		view.Epoch = a.Epoch()
		view.Owner = a.Owner()
		view.Complete = a.State == api.Complete
		view.Served = a.State.Live() || a.State == api.Stopping // a task that must not run twice serves the slot until it is gone
		if n := w.Nodes[a.Owner()]; n != nil {
			view.OwnerAlive, view.OwnerUnreachable = n.Up(), n.IsMember() && !n.Up()
			if n.Up() && n.GossipOnly && j != nil && a.Stuck(j.Spec, w.Now.Sub(bd.index.ChangedAt(k))) {
				// The task is stuck on a node that only gossip reaches. Its outcome would never be reported, so it is placed elsewhere.
				view.OwnerAlive = false
			}
		}
	}

	bd.viewContainers(&view, k)
	if j.Lifecycle().AtMostOnce {
		if a != nil && a.State == record.Awarded && a.Owner() == bd.cfg.ID {
			// The record only announces this award, so its epoch must not count as already used.
			view.Epoch--
		} else {
			view.MayHaveRun = a != nil && !a.Declined
		}
		view.MayHaveRun = view.MayHaveRun || view.LabelEpoch > 0
	}
	return view
}

// viewContainers adds the state of this node's containers for the slot to the view.
func (bd *Bidder) viewContainers(view *bidding.SlotView, k record.SlotKey) {
	j, a := bd.table.jobFor(k), bd.index.Slot(k)
	for _, container := range bd.machine.listing.Containers {
		if container.Key() != k {
			continue
		}

		view.LabelEpoch = max(view.LabelEpoch, container.Labels.Epoch)
		if container.State != runtime.Exited {
			view.RunsOldInstance = true
			if a != nil && a.Owner() == bd.cfg.ID && mustStopFirst(view.Job, &container) {
				view.Job.Update.Order = api.StopFirst
			}
			view.CanKeep = view.CanKeep || container.State == runtime.Running && container.Labels.TemplateHash == hashOf(j)
		}
	}
}

func hashOf(j *record.Job) string {
	if j == nil {
		return ""
	}
	return j.Hash
}

// Answer builds this node's response to an award: the refusals, and its current records of the job and the slots. The auctioneer
// determines the outcome from these records.
func (bd *Bidder) Answer(award bidding.Award, job gossip.Record, refusals []*api.Refusal, now time.Time) bidding.Answer {
	answer := bidding.Answer{Wire: wire.MaxVersion}
	if r, ok := bd.cfg.Cluster.Get(job.Key); ok {
		answer.Job = record.Marshal(r)
	}

	for i, s := range award.Slots {
		slotAnswer := bidding.AnswerSlot{Slot: s.Slot, Refusal: refusals[i]}
		if slotAnswer.Refusal != nil {
			bd.correctBid(&slotAnswer, now)
		}
		if k, ok := awardKey(job, s.Slot); ok {
			if r, ok := bd.cfg.Cluster.Get(k.Record()); ok {
				slotAnswer.Record = record.Marshal(r)
			}
		}
		answer.Slots = append(answer.Slots, slotAnswer)
	}
	return answer
}

// RefuseAll returns the same refusal for every slot of an award.
func RefuseAll(aw bidding.Award, why *api.Refusal) []*api.Refusal {
	out := make([]*api.Refusal, len(aw.Slots))
	for i := range out {
		out[i] = why
	}
	return out
}

// NotSynced returns the refusal for an award from an auctioneer that this node has not synced with yet. This node accepts no records
// from such an auctioneer.
func NotSynced() *api.Refusal {
	return &api.Refusal{
		Code: codeNotSynced, Retry: bidding.RetryAfter, After: api.Duration(time.Second),
		Reason: "has not synced with the scheduling node yet",
	}
}

func malformed(err error) *api.Refusal {
	return &api.Refusal{Code: bidding.CodeMalformed, Retry: bidding.RetryNever, Reason: err.Error()}
}

// awardKey returns the key for a slot of the job in an award. It returns false if the job's key or the slot number is invalid.
func awardKey(job gossip.Record, slot int) (record.SlotKey, bool) {
	if len(job.Key) <= len(record.JobPrefix) || !api.ValidIndex(slot) {
		return record.SlotKey{}, false
	}
	return record.SlotKey{Job: job.Key[len(record.JobPrefix):], Incarnation: int64(job.Stamp.Major), Slot: slot}, true
}

// AwardRecords decodes the records in an award, starting with the job's record. The caller must merge them into the table before
// deciding on the award. It returns a refusal if a record is malformed or the job has been removed.
func AwardRecords(aw bidding.Award, zones record.Zones) ([]gossip.Record, *api.Refusal) {
	job, err := record.Unmarshal(aw.Job)
	if err != nil {
		return nil, malformed(err)
	}

	recs := []gossip.Record{job}
	if j, err := record.DecodeJob(job, zones); err != nil {
		return nil, malformed(err)
	} else if j.Removed {
		return recs, &api.Refusal{Code: bidding.CodeNotWanted, Retry: bidding.RetryNever, Reason: "the job was removed"}
	}

	for _, s := range aw.Slots {
		for _, b := range [][]byte{s.Pin, s.Record} {
			if len(b) == 0 {
				continue
			}
			r, err := record.Unmarshal(b)
			if err != nil {
				return nil, malformed(err)
			}
			recs = append(recs, r)
		}
	}
	return recs, nil
}

// recentAuctioneer is an auctioneer that has called for bids for a job whose tasks must not run twice.
type recentAuctioneer struct {
	job         string
	incarnation int64
	from        api.NodeID
}

// noteCall remembers for propagationTime which auctioneer called for bids on a job whose tasks must not run twice. This lets the node
// detect two auctioneers that schedule the same job at once.
func (bd *Bidder) noteCall(auctioneer api.NodeID, call bidding.Call, now time.Time) {
	maps.DeleteFunc(bd.callers, func(_ recentAuctioneer, at time.Time) bool { return now.Sub(at) >= propagationTime })
	if record.IsExclusive(call.Job) && !call.Dry {
		bd.callers[recentAuctioneer{call.Job.Name, call.Incarnation, auctioneer}] = now
	}
}

// rival returns the highest-ranked node that recently called for bids on the slot's job, or "" if none ranks above the given
// auctioneer. A rival counts even if it appears to be dead, because its awards may not be known here yet.
func (bd *Bidder) rival(auctioneer api.NodeID, k record.SlotKey, now time.Time) api.NodeID {
	highest := auctioneer
	for call, calledAt := range bd.callers {
		sameJob := call.job == k.Job && call.incarnation == k.Incarnation
		recent := now.Sub(calledAt) < propagationTime
		if sameJob && recent && world.Rendezvous(k.Job, call.from) > world.Rendezvous(k.Job, highest) {
			highest = call.from
		}
	}
	if highest == auctioneer {
		return ""
	}
	return highest
}

// correctBid adds this node's current spare memory or headroom to the response for a slot that was refused because that value has
// dropped since the bid. The auctioneer uses it to rank the bids again.
func (bd *Bidder) correctBid(answer *bidding.AnswerSlot, now time.Time) {
	ledger, _ := bd.ledger.Committed()
	switch answer.Refusal.Code {
	case bidding.CodeOverfills:
		answer.Spare = bd.usage.memoryUse(now).Spare(ledger.Free())
	case bidding.CodeOutbid:
		b := bidding.Bidder{Ledger: ledger, Use: bd.usage.useInScores(now)}
		answer.Headroom = b.Headroom()
	}
}

// decline records that this node refuses the award of an at-most-once slot. The record proves that nothing was started, so the slot can
// be awarded again. It is applied to the index and returned for storing. The result is false unless the slot's current record is the
// still undecided announcement of this award.
func (bd *Bidder) decline(k record.SlotKey, epoch uint64, why string, now time.Time) (gossip.Record, bool) {
	a := bd.index.Slot(k)
	if a == nil || a.State != record.Awarded || a.Owner() != bd.cfg.ID || a.Epoch() != epoch {
		return gossip.Record{}, false
	}

	declined := *a
	declined.State = api.Stopped
	declined.Declined = true
	declined.FinishedAt = now
	declined.SetReason(reason.FromText(reason.Cut(why, 200)))
	declined.Stamp = bd.writer.Next(a.Stamp)
	r, err := declined.Record(now)
	if err != nil {
		return r, false
	}

	bd.table.applyRecord(r, now)
	return r, true
}
