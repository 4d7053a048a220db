package effect

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
)

// LeaseRequest asks a member to promise a volume.
type LeaseRequest struct {
	Volume   string       `json:"volume"`
	Stamp    gossip.Stamp `json:"stamp"`           // of the record of the home
	Failover bool         `json:"takes,omitempty"` // the node that asks has a copy, and wants to become the home
}

// RequestLeases asks other nodes to promise volumes to this one, see [Core.Promise].
type RequestLeases struct {
	To       []api.NodeID
	Requests []LeaseRequest

	Granted map[api.NodeID][]string // the volumes that each has promised
}
