package core

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// volumeHost implements [volumes.Host]. It hands each request of the volume planner to the part that owns the state.
type volumeHost struct{ c *Core }

func (h volumeHost) World(now time.Time) *world.World { return h.c.view(now) }

func (h volumeHost) Listing() action.Listing { return h.c.Machine.listing }

func (h volumeHost) DiskFull() bool { return h.c.Machine.DiskFull() }

func (h volumeHost) MissingDisk(k record.SlotKey) string { return h.c.Mounts.missingDisk(k) }

func (h volumeHost) Report(r action.Report, now time.Time) { h.c.Tasks.report(r, now) }

func (h volumeHost) Busy(k record.SlotKey) bool {
	// Such a task repeats its check without a break, but cannot pass it while its slot is locked; see checkSharers.
	if task := h.c.index.Slot(k); task != nil && task.AwaitsTwin() {
		return false
	}
	return h.c.Ledger.isBusy(k)
}

func (h volumeHost) BeginWork(k record.SlotKey) { h.c.Ledger.beginWork(k) }

func (h volumeHost) EndWork(k record.SlotKey) { h.c.Ledger.endWork(k) }

func (h volumeHost) Stop(f *flow.Flow, container action.Container) error {
	h.c.Tasks.recordStopRequest(container.ID, f.Now)
	return h.c.Tasks.stopWithHooks(f, container, time.Duration(container.Labels.StopTimeout))
}

func (h volumeHost) AbandonsTasks(now time.Time) bool {
	return h.c.Departure.abandonsTasks(now)
}

func (h volumeHost) Refusal(job *record.Job, slot int, now time.Time) *api.Refusal {
	return h.c.Bidder.refusalAssumingData(job, slot, now)
}

func (h volumeHost) Put(encode func(time.Time) (gossip.Record, error), now time.Time) {
	h.c.Table.put(encode, now)
}

func (h volumeHost) UpdateSlot(key record.SlotKey, epoch uint64, now time.Time, change func(*record.Assignment)) {
	h.c.Table.updateSlot(key, epoch, now, change)
}

func (h volumeHost) NewFlow(body func(*flow.Flow)) *flow.Flow {
	return h.c.flows.add(body)
}

func (h volumeHost) DryLot(
	job *record.Job, slot int, reason string, now time.Time, may func(*world.Node) bool,
) (bidding.Lot, bool) {
	return h.c.Auctioneer.dryLot(job, slot, reason, now, may)
}

// SetEngine records the ID of this node's container engine, or "" if that is not known yet.
func (c *Core) SetEngine(id string) {
	c.Machine.engine = id
	c.Volumes.SetEngine(id)
}
