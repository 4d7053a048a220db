package replica

import (
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// pushRequest is one frame of records that a node pushes to a peer. The response is a pushReply. A stream may be
// used for any number of such pairs.
type pushRequest struct {
	Min     int             `json:"min"` // oldest protocol version that the sender speaks
	Max     int             `json:"max"` // newest such version
	Boot    string          `json:"boot"`
	Durable bool            `json:"durable,omitempty"` // answer only when the records are on disk
	Onward  bool            `json:"onward,omitempty"`  // not every node gets this push, so the receiver forwards what is new to it
	Records []gossip.Record `json:"records"`
}

// pushReply says what the receiver did with a pushRequest.
type pushReply struct {
	Unsynced bool            `json:"unsynced,omitempty"` // nothing was merged: sync first
	Busy     bool            `json:"busy,omitempty"`     // nothing was merged: too many streams, try again
	Stale    []string        `json:"stale,omitempty"`    // keys of which the receiver has a newer version
	Greater  []gossip.Record `json:"greater,omitempty"`  // these versions, as many as fit into a frame
	Refused  []string        `json:"refused,omitempty"`  // keys that were not merged for another reason
	Error    string          `json:"error,omitempty"`
}

// lookupRequest compares a topic with one of its arbiters, or delivers records to it afterwards. The response is a lookupReply.
type lookupRequest struct {
	Boot     string          `json:"boot"`
	Topic    gossip.Topic    `json:"topic"`
	Records  []gossip.Record `json:"records,omitempty"`  // merged first
	Versions []uint64        `json:"versions,omitempty"` // of the sender's records
	Sum      *uint64         `json:"sum,omitempty"`      // replaces Versions in a large topic
	Wait     time.Duration   `json:"wait,omitempty"`     // for the topic's lock; 0 ignores it
	Lock     string          `json:"lock,omitempty"`     // take the lock under this ID, or release it in a delivery
	Delivery bool            `json:"delivery,omitempty"` // compare nothing
}

// lookupReply says how the arbiter's records differ from those of a lookupRequest.
type lookupReply struct {
	Rank      int             `json:"rank,omitempty"`      // the arbiter's place in its own order of the nodes
	Locked    bool            `json:"locked,omitempty"`    // another writer held the lock for the whole wait
	Differs   bool            `json:"differs,omitempty"`   // the sums differ
	Records   []gossip.Record `json:"records,omitempty"`   // whose versions the sender did not list
	Truncated bool            `json:"truncated,omitempty"` // there are more such records than fit into a frame
	Lacking   []uint64        `json:"lacking,omitempty"`   // the listed versions that the arbiter does not have
	Error     string          `json:"error,omitempty"`
}

// frameLimits limit the frames of all three protocols.
var frameLimits = wire.Limits{Bytes: wire.MaxFrame, Elements: 1 << 16}

// decodeFrame decodes a frame into v. It ignores unknown fields, so that a later release can add
// some.
func decodeFrame(b []byte, v any) error {
	if err := wire.Unmarshal(b, v); err != nil {
		return fmt.Errorf("%w: invalid frame: %w", gossip.ErrProtocol, err)
	}
	return nil
}

// check returns an error if the sender speaks no version of the protocol that this node speaks.
func (r pushRequest) check() error {
	if !wire.SupportedVersions().Overlaps(wire.Versions{Min: r.Min, Max: r.Max}) {
		return fmt.Errorf("%w: the peer supports versions %d to %d, but this node supports %v",
			gossip.ErrProtocol, r.Min, r.Max, wire.SupportedVersions())
	}
	if r.Boot == "" || len(r.Boot) > gossip.MaxKey {
		return fmt.Errorf("%w: push has no boot ID", gossip.ErrProtocol)
	}
	return nil
}
