package effect

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
)

// LeaseRequest asks a voter to grant the lease of one volume to the node that sends it.
type LeaseRequest struct {
	Volume   string       `json:"volume"`
	Stamp    gossip.Stamp `json:"stamp"`           // the stamp of the primary's volume record, as the sender has it
	Failover bool         `json:"takes,omitempty"` // the sender has a replica, and wants to promote it
}

// RequestLeases sends lease requests to the voters To, which respond with [volumes.Manager.Grant].
type RequestLeases struct {
	To       []api.NodeID
	Requests []LeaseRequest

	Granted map[api.NodeID][]string // the volumes whose leases each voter has granted
}
