package bidding

import "github.com/exitae337/orchestergo/gossip/wire"

// MaxAwardSlots is how many slots one award can have.
const MaxAwardSlots = 256

// Size estimates for an award, in bytes. They err on the high side, because an award that exceeds a frame is lost. The response must
// fit too, and it carries a record for each slot even if the award did not.
const (
	awardOverhead = 1 << 10
	slotOverhead  = 512
	typicalRecord = 2 << 10
)

// splitByFrame divides the tasks that one node has won into batches that each fit into one network message.
func (a *Auction) splitByFrame(slots []sentSlot) [][]sentSlot {
	var batches [][]sentSlot
	var batch []sentSlot
	size := a.jobFrameSize()

	for _, slot := range slots {
		slotSize := a.slots[slot.Slot].frameSize()
		isFull := size+slotSize > wire.MaxFrame || len(batch) == MaxAwardSlots
		if isFull && len(batch) > 0 {
			batches = append(batches, batch)
			batch = nil
			size = a.jobFrameSize()
		}
		batch = append(batch, slot)
		size += slotSize
	}

	if len(batch) > 0 {
		batches = append(batches, batch)
	}
	return batches
}

// dropOversized gives up on each task whose assignment would not fit into one network message, even on its own.
func (a *Auction) dropOversized() {
	for _, index := range a.openSlots {
		slot := a.slots[index]
		size := a.jobFrameSize() + slot.frameSize()
		if size > wire.MaxFrame {
			const format = "the job specification is too large to send (%d bytes, limit %d)"
			slot.addRefusal(byAuctioneer, refuse(CodeTooLarge, RetryNever, format, size, wire.MaxFrame))
			slot.done = true
		}
	}
	a.removeDoneSlots()
}

// jobFrameSize estimates the size in bytes of an award without any slot.
func (a *Auction) jobFrameSize() int {
	return awardOverhead + sizeInJSON(len(a.lot.JobRecord)+len(a.lot.CountRecord))
}

// frameSize estimates how many bytes the slot adds to an award or to its response, whichever is larger.
func (s *slotState) frameSize() int {
	const escaped = 6 // bytes that JSON needs for a control character
	recordBytes := max(typicalRecord, len(s.Record)+len(s.Pin))
	reasonBytes := escaped*len(s.Reason) + len(s.ReasonCode) + len(s.Move.From) + len(s.Move.For) + len(s.HostDown)
	return slotOverhead + sizeInJSON(recordBytes) + reasonBytes
}

// sizeInJSON returns the length of a byte slice of that size as a quoted base64 string.
func sizeInJSON(bytes int) int { return (bytes+2)/3*4 + 2 }
