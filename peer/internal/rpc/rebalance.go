package rpc

import "github.com/exitae337/orchestergo/api"

// Rebalance asks the coordinator of a job to move one task. The response comes when its auction has ended.
var Rebalance = Op[RebalanceRequest, RebalanceResponse]{name: "rebalance", protocol: dataProtocol}

// RebalanceRequest is the request of Rebalance.
type RebalanceRequest struct {
	Job         string     `json:"job"`
	Incarnation int64      `json:"life"`
	Slot        int        `json:"slot"`
	Epoch       uint64     `json:"epoch"` // the attempt that is to move
	To          api.NodeID `json:"to"`
	Why         string     `json:"why"` // the reason for the auction, for users
}

// RebalanceResponse is the response to Rebalance.
type RebalanceResponse struct {
	Refusal string `json:"refusal,omitempty"` // why the slot has no later attempt
}
