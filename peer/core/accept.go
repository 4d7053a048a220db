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

// Accept decides whether this node takes each slot of an award from the auctioneer from. The award's records (see [AwardRecords]) have to
// be in the table already. Lost lists those of [volumes.Manager.VolumesHere] that the engine does not have. An accepted slot counts against
// the node's resources at once.
//
// It returns the new records of the accepted slots, and of the declined slots of a job that runs at most once: these have to be on disk
// before [Bidder.Answer] is sent. It also returns a refusal for each slot, which is nil if the slot was accepted.
func (bd *Bidder) Accept(
	from api.NodeID, aw bidding.Award, job gossip.Record, lost []string, now time.Time,
) ([]gossip.Record, []*api.Refusal) {
	w := bd.view(now)
	refusals := make([]*api.Refusal, len(aw.Slots))
	var out []gossip.Record
	var kept bidding.KeptRoom
	for i, s := range aw.Slots {
		k, ok := awardKey(job, s.Slot)
		if !ok {
			refusals[i] = &api.Refusal{Code: bidding.CodeMalformed, Retry: bidding.RetryNever, Reason: "no such slot"}
			continue
		}

		st := bd.slotView(w, k, job)
		st.DataElsewhere = bd.gateAward(w, k, lost)
		st.LastSeq = bd.awards.Note(bidding.SeqKey{Auctioneer: from, Boot: aw.Boot,
			Job: k.Job, Incarnation: k.Incarnation, Slot: k.Slot}, aw.Seq)
		st.Rival = bd.rival(from, k, now)
		if bd.faults.Standing != nil {
			bd.faults.Standing(&st)
		}

		j := bd.table.jobFor(k)
		if i == 0 {
			kept = bd.keptFrom(w, &st.Job, k)
		}
		b := bd.stateFor(w, st.Job, k.Incarnation, hashOf(j), []int{s.Slot})
		b.Kept = kept
		if s.IfSpare > 0 && w.Bug != planted.TrustsOldBids {
			b.Use = bd.usage.useInScores(now)
		}

		v := bidding.Consider(aw, s, st, b)
		refusals[i] = v.Refusal

		// A declined slot is awarded again. That is safe only if no container shows that this attempt has started.
		if v.Refusal != nil && st.LabelEpoch < s.Epoch {
			if r, ok := bd.decline(k, s.Epoch, v.Refusal.Reason, now); ok {
				out = append(out, r)
			}
		}
		if !v.Accept || v.Already {
			continue
		}

		r, err := bd.acceptedRecord(w, j, k, from, aw, s, v)
		if err != nil {
			refusals[i] = malformed(err)
			continue
		}

		bd.preempt(v.Victims, j, k, now)
		alone := st.LabelEpoch == 0 && !(st.Known && st.Owner == bd.cfg.ID) // the ledger has no other attempt at the slot
		bd.table.applyRecord(r, now)
		if alone {
			bd.ledger.noteAccepted(j, k)
		}
		out = append(out, r)
	}
	return out, refusals
}

// acceptedRecord returns the record by which this node accepts slot k of j, on the terms of v.
func (bd *Bidder) acceptedRecord(
	w *world.World, j *record.Job, k record.SlotKey, from api.NodeID, aw bidding.Award, s bidding.AwardSlot, v bidding.Verdict,
) (gossip.Record, error) {
	a := &record.Assignment{
		State: api.Accepted, Hash: j.Hash, Failures: s.Failures, StopFirst: v.StopFirst, Auction: aw.Auction, Auctioneer: from,
		WinReason: reason.Cut(s.Won, 100), AcceptedAt: w.Now, Key: k, Prepared: bd.prefetcher.isPrepared(j),
		Stamp: gossip.Stamp{Major: s.Epoch, Mid: string(bd.cfg.ID), Minor: 1, Writer: string(bd.writer)},
	}

	a.SetAuctionReason(reason.Stored(s.Reason, reason.Kind(s.ReasonCode)))
	a.SetReason(reason.FromText(s.Reason))
	if len(v.Victims) > 0 {
		p := bidding.PreemptionOf(v.Victims)
		a.SetReason(reason.New(reason.AwaitsRoom, p))
		a.WinReason = reason.New(reason.WonByPreempting, p).String()
	}

	old := bd.index.Slot(k)
	a.WorkingSet = capacity.Sizes(w).ExpectedWorkingSet(j, k.Slot)
	a.Since = s.Epoch
	if old != nil && old.Owner() == bd.cfg.ID && !old.Declined {
		a.AnonymousVolumes, a.Since = old.AnonymousVolumes, cmp.Or(old.Since, old.Ran()) // also if this attempt never comes to run
	}
	if old != nil && old.Hash == j.Hash && (old.State == api.Failed || w.Now.Sub(old.Crashes.Last) < record.SteadyAfter) {
		a.Crashes = old.Crashes
	}

	if old != nil && old.Preemptions.Recent(w.Now) > 0 {
		a.Preemptions = old.Preemptions
	}
	if !j.Spec.StopFirst() {
		a.OwnsNetwork = len(bd.index.Sidecars[k.Job]) > 0
		if !v.StopFirst {
			a.Earlier = w.EarlierOf(old)
		}
	}

	inheritPorts(w, j, a, old)
	a.Replaces = replaces(j, old, a.RequiresPorts() && !a.PortsDeferred)
	if a.AuctionKind == reason.KindRebalanced && w.Bug != planted.RebalancesUnproven {
		a.Replaces = j.Hash // the old instance can stay, so nothing speaks against a trial
	}
	return a.Record(w.Now)
}

// replaces returns Assignment.Replaces for a new attempt at a slot of j: the template hash that last worked in the slot, or "" if the
// attempt needs no trial. Old is the slot's record, or nil. NeedsPorts reports whether the attempt must open ports. After a rollback,
// the restored version is on trial again.
func replaces(j *record.Job, old *record.Assignment, needsPorts bool) string {
	if old == nil || j.Lifecycle().Batch || j.Spec.Monitor() == 0 && !needsPorts {
		return ""
	}

	last := old.LastGood()
	rolledBack := j.Rollback != nil && (old.Hash != j.Hash || old.State == api.Failed)
	if last == j.Hash && !rolledBack {
		return ""
	}
	return last
}

// slotView returns what this node knows of slot k, for the decision about its award. Award is the job record that came with the award.
func (bd *Bidder) slotView(w *world.World, k record.SlotKey, award gossip.Record) bidding.SlotView {
	j := bd.table.jobFor(k)
	st := bidding.SlotView{Incarnation: k.Incarnation}
	if j != nil {
		st.Job = bd.machine.withAddresses(j.Spec)

		// If the latest record cannot be read, j is an older version.
		st.SameJob = j.Stamp.Compare(award.Stamp) == 0 && bd.index.CanRead(k.Job)
		st.Wanted = j.Incarnation() == k.Incarnation && w.Wants(j, k.Slot)
		st.NotPrepared = bd.prefetcher.unprepared(j, w.Now)
	}

	a := bd.index.Slot(k)
	if a != nil {
		st.Known = true
		st.Epoch = a.Epoch()
		st.Owner = a.Owner()
		st.Complete = a.State == api.Complete
		st.Served = a.State.Live() || a.State == api.Stopping // a task that must not run twice serves the slot until it is gone
		if n := w.Nodes[a.Owner()]; n != nil {
			st.OwnerAlive, st.OwnerUnreachable = n.Up(), n.IsMember() && !n.Up()
			if n.Up() && n.GossipOnly && j != nil && a.Stuck(j.Spec, w.Now.Sub(bd.index.ChangedAt(k))) {
				st.OwnerAlive = false // nobody would hear what becomes of the task, so the plan places it elsewhere
			}
		}
	}

	bd.viewContainers(&st, k)
	if j.Lifecycle().AtMostOnce {
		if a != nil && a.State == record.Awarded && a.Owner() == bd.cfg.ID {
			st.Epoch-- // the record is the note of this award, which is not decided yet
		} else {
			st.MayHaveRun = a != nil && !a.Declined
		}
		st.MayHaveRun = st.MayHaveRun || st.LabelEpoch > 0
	}
	return st
}

// viewContainers adds to st what the containers of slot k on this node show.
func (bd *Bidder) viewContainers(st *bidding.SlotView, k record.SlotKey) {
	j, a := bd.table.jobFor(k), bd.index.Slot(k)
	for _, container := range bd.machine.listing.Containers {
		if container.Key() != k {
			continue
		}

		st.LabelEpoch = max(st.LabelEpoch, container.Labels.Epoch)
		if container.State != runtime.Exited {
			st.RunsOldInstance = true
			if a != nil && a.Owner() == bd.cfg.ID && endsFirst(st.Job, &container) {
				st.Job.Update.Order = api.StopFirst
			}
			st.CanKeep = st.CanKeep || container.State == runtime.Running && container.Labels.TemplateHash == hashOf(j)
		}
	}
}

func hashOf(j *record.Job) string {
	if j == nil {
		return ""
	}
	return j.Hash
}

// Answer returns this node's answer to an award: the refusals, and its records of the job and the slots. The auctioneer goes by the
// records, whatever became of the award.
func (bd *Bidder) Answer(aw bidding.Award, job gossip.Record, refusals []*api.Refusal, now time.Time) bidding.Answer {
	ans := bidding.Answer{Wire: wire.MaxVersion}
	if r, ok := bd.cfg.Cluster.Get(job.Key); ok {
		ans.Job = record.Marshal(r)
	}

	for i, s := range aw.Slots {
		as := bidding.AnswerSlot{Slot: s.Slot, Refusal: refusals[i]}
		if as.Refusal != nil {
			bd.correctBid(&as, now)
		}
		if k, ok := awardKey(job, s.Slot); ok {
			if r, ok := bd.cfg.Cluster.Get(k.Record()); ok {
				as.Record = record.Marshal(r)
			}
		}
		ans.Slots = append(ans.Slots, as)
	}
	return ans
}

// RefuseAll returns the same refusal for every slot of an award.
func RefuseAll(aw bidding.Award, why *api.Refusal) []*api.Refusal {
	out := make([]*api.Refusal, len(aw.Slots))
	for i := range out {
		out[i] = why
	}
	return out
}

// NotSynced returns the refusal of an award by an auctioneer that this node has not compared tables with. This node takes no records from
// such an auctioneer.
func NotSynced() *api.Refusal {
	return &api.Refusal{
		Code: codeNotSynced, Retry: bidding.RetryAfter, After: api.Duration(time.Second),
		Reason: "has not synced with the scheduling node yet",
	}
}

func malformed(err error) *api.Refusal {
	return &api.Refusal{Code: bidding.CodeMalformed, Retry: bidding.RetryNever, Reason: err.Error()}
}

// awardKey returns the key of a slot of the job whose record came with an award, and whether that key is valid.
func awardKey(job gossip.Record, slot int) (record.SlotKey, bool) {
	if len(job.Key) <= len(record.JobPrefix) || !api.ValidIndex(slot) {
		return record.SlotKey{}, false
	}
	return record.SlotKey{Job: job.Key[len(record.JobPrefix):], Incarnation: int64(job.Stamp.Major), Slot: slot}, true
}

// AwardRecords returns the records that an award carries, that of the job first. They have to be merged into the table before the award
// is decided. A refusal says what is wrong with them.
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

// caller is an auctioneer that has called for bids for a job whose tasks must not run twice.
type caller struct {
	job         string
	incarnation int64
	from        api.NodeID
}

// noteCall remembers for spreadTime who has called for bids for a job whose tasks must not run twice, so that this node notices two
// auctioneers at once.
func (bd *Bidder) noteCall(from api.NodeID, call bidding.Call, now time.Time) {
	maps.DeleteFunc(bd.callers, func(_ caller, at time.Time) bool { return now.Sub(at) >= spreadTime })
	if record.IsExclusive(call.Job) && !call.Dry {
		bd.callers[caller{call.Job.Name, call.Incarnation, from}] = now
	}
}

// rival returns the highest-ranked node that has lately called for bids for the job of slot k, if it ranks above the auctioneer, or "".
// It counts even if it seems to be dead: its awards may not be known here yet.
func (bd *Bidder) rival(auctioneer api.NodeID, k record.SlotKey, now time.Time) api.NodeID {
	first := auctioneer
	for who, at := range bd.callers {
		sameJob := who.job == k.Job && who.incarnation == k.Incarnation
		recent := now.Sub(at) < spreadTime
		if sameJob && recent && world.Rendezvous(k.Job, who.from) > world.Rendezvous(k.Job, first) {
			first = who.from
		}
	}
	if first == auctioneer {
		return ""
	}
	return first
}

// correctBid adds to the answer for a refused slot the figure of this node's bid that no longer holds, if that is the reason.
func (bd *Bidder) correctBid(as *bidding.AnswerSlot, now time.Time) {
	ledger, _ := bd.ledger.Committed()
	switch as.Refusal.Code {
	case bidding.CodeOverfills:
		as.Spare = bd.usage.memoryUse(now).Spare(ledger.Free())
	case bidding.CodeOutbid:
		b := bidding.Bidder{Ledger: ledger, Use: bd.usage.useInScores(now)}
		as.Headroom = b.Headroom()
	}
}

// decline returns the record by which this node refuses the award of a slot that runs at most once, and applies it to the index. It
// proves that nothing was started, so the slot can be awarded again. The result is false unless the slot's record is the still undecided
// note of that award.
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
