package bidding

import (
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// Codes of refusals, for programs to compare. Bidders may use others. The reason beside a
// code is for display.
const (
	CodeWire          = "wire"         // the node does not support the message's protocol version
	CodeNoDriver      = "no_driver"    // the driver is missing, or does not work now
	CodeNotAllowed    = "not_allowed"  // the node's owner does not allow what the job asks for
	CodeConstraint    = "constraint"   // the node does not meet a constraint of the job
	CodeMaxPerNode    = "max_per_node" // the node has as many tasks of the job as it may have
	CodeApart         = "apart"        // the node is used by another job of the anti-affinity group
	CodeNoPlatform    = "no_platform"  // the image does not exist for the platform of the node
	CodeNoRoom        = "no_room"      // too little CPU or memory is free
	CodeRoomKept      = "room_kept"    // the free capacity is withheld for a more urgent task
	CodeOverfills     = "overfills"    // the task no longer fits into spare memory; the node accepts a second award
	CodeOutbid        = "outbid"       // the node has filled up since its bid, so that the runner-up seems better
	CodePortTaken     = "port_taken"   // another task has the host port
	CodeNoAddress     = "no_address"   // a port is to be published on an address that the host does not have
	CodeExcluded      = "excluded"     // the task has failed here, and the node refuses it for a while
	CodeStaleAward    = "stale_award"  // a later award of the slot has arrived before
	CodeWithdrawn     = "withdrawn"    // the award was not sent, because a node has accepted the slot since the auction began
	CodeStaleJob      = "stale_job"    // the bidder has another version of the job
	CodeNotWanted     = "not_wanted"   // the job does not want the slot, as the bidder knows it
	CodeStaleEpoch    = "stale_epoch"  // the bidder knows this epoch of the slot, or a later one
	CodeComplete      = "complete"     // the task of the slot is done
	CodeAfterStop     = "after_stop"   // another live node runs an instance that must stop first
	CodeNotPrepared   = "unprepared"   // an old instance must stop first, and the image for the new one cannot be fetched
	CodePreparing     = "preparing"    // an old instance must stop first, and the image for the new one is being fetched
	CodeDataElsewhere = "elsewhere"    // another node has the data of the slot
	CodeDataLost      = "data_lost"    // the node should have the data of the slot, and does not
	CodeDataFound     = "data_found"   // data without a record was found for the slot, and the node lacks it or may not use it
	CodeFrozen        = "frozen"       // a node that is unreachable may run it, and the job forbids a replacement
	CodeMayHaveRun    = "spent"        // the task runs at most once, and may have run
	CodeTooFewDisks   = "disks"        // by the auctioneer: too few nodes can store a note of an award that must not be repeated
	CodeRival         = "rival"        // a node that ranks above the auctioneer auctions the slot too, and it must not run twice
	CodeNoAnswer      = "no_answer"    // by the auctioneer: there was no answer
	CodeMalformed     = "malformed"    // by the auctioneer: the response breaks the protocol
	CodeTooLarge      = "too_large"    // by the auctioneer: the award does not fit into a message
	CodeCancelled     = "cancelled"    // by the auctioneer: the auction was ended early
)

// Values of [api.Refusal.Retry]: whether it can help to ask the node again.
const (
	RetryNever    = "never"    // not while the job and the node stay as they are
	RetryCapacity = "capacity" // once capacity is free
	RetryAfter    = "after"    // after [api.Refusal.After]
)

// refuse returns a refusal with a formatted reason.
func refuse(code, retry, format string, args ...any) *api.Refusal {
	return &api.Refusal{Code: code, Retry: retry, Reason: fmt.Sprintf(format, args...)}
}

// refuseTemporarily returns a temporary refusal, which asks the auctioneer to retry after the delay.
func refuseTemporarily(delay time.Duration, code, format string, args ...any) *api.Refusal {
	r := refuse(code, RetryAfter, format, args...)
	r.After = api.Duration(delay)
	return r
}

// isAboutSlot reports whether a refusal code applies only to one slot. Any other code excludes the node from the rest of the auction.
func isAboutSlot(code string) bool {
	switch code {
	case CodeStaleAward, CodeWithdrawn, CodeNotWanted, CodeStaleEpoch, CodeComplete, CodeAfterStop, CodePreparing,
		CodeDataElsewhere, CodeDataLost, CodeFrozen, CodeRival, CodeMayHaveRun, CodeTooFewDisks, CodeOverfills, CodeOutbid:
		return true
	}
	return false
}

// CheckWire returns a refusal if this node does not support the protocol version, and nil otherwise.
func CheckWire(version int) *api.Refusal {
	if version >= wire.MinVersion && version <= wire.MaxVersion {
		return nil
	}

	older := "the sender"
	if version > wire.MaxVersion {
		older = "this node"
	}
	return refuse(CodeWire, RetryNever,
		"supports protocol versions %d to %d but received version %d: upgrade orch on %s",
		wire.MinVersion, wire.MaxVersion, version, older)
}
