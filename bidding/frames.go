package bidding

import (
	"slices"

	"github.com/exitae337/orchestergo/gossip/wire"
)

// MaxAwardSlots is how many slots one award can have.
const MaxAwardSlots = 256

// Size estimates for an award, in bytes. They err on the high side, because an award that exceeds a frame is lost. The response must
// fit too, and it carries a record for each slot even if the award did not.
const (
	awardOverhead = 1 << 10
	slotOverhead  = 512
	typicalRecord = 2 << 10
)

// splitByFrame divides the slots of one node into awards that each fit into a frame.
func (a *Auction) splitByFrame(slots []sentSlot) [][]sentSlot {
	var out [][]sentSlot
	size := 0
	for _, s := range slots {
		need := a.slots[s.Slot].frameSize()
		if len(out) == 0 || size+need > wire.MaxFrame || len(out[len(out)-1]) == MaxAwardSlots {
			out, size = append(out, nil), a.jobFrameSize()
		}
		out[len(out)-1] = append(out[len(out)-1], s)
		size += need
	}
	return out
}

// dropOversized removes a slot from the auction if an award of that slot alone would exceed the frame size.
func (a *Auction) dropOversized() {
	a.open = slices.DeleteFunc(a.open, func(slot int) bool {
		s := a.slots[slot]
		if size := a.jobFrameSize() + s.frameSize(); size > wire.MaxFrame {
			s.refuse("", refuse(CodeTooLarge, RetryNever, "the job specification is too large to send (%d bytes, limit %d)",
				size, wire.MaxFrame))
			s.done = true
		}
		return s.done
	})
}

// jobFrameSize estimates the size in bytes of an award without any slot.
func (a *Auction) jobFrameSize() int { return awardOverhead + sizeInJSON(len(a.lot.JobRecord)) }

// frameSize estimates how many bytes the slot adds to an award or to its response, whichever is larger.
func (s *slotState) frameSize() int {
	const escaped = 6 // bytes that JSON needs for a control character
	return slotOverhead + sizeInJSON(max(typicalRecord, len(s.Record)+len(s.Pin))) + escaped*len(s.Reason) + len(s.ReasonCode)
}

// sizeInJSON returns the length of a byte slice of that size as a quoted base64 string.
func sizeInJSON(bytes int) int { return (bytes+2)/3*4 + 2 }
