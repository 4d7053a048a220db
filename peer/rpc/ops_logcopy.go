package rpc

import (
	"time"

	"github.com/exitae337/orchestergo/api"
)

// OfferLogCopies hands a node copies of the output of batch tasks, or the next parts of them.
var OfferLogCopies = Op[LogCopiesRequest, LogCopiesResponse]{name: "log copies", protocol: dataProtocol, work: 3 * time.Second}

// FetchLogCopy returns the file of a copy in parts, or no data if the node lacks it.
var FetchLogCopy = Op[LogCopyID, LogCopyPart]{name: "fetch log copy", protocol: logsProtocol}

// A LogCopyPart is a response to [FetchLogCopy].
type LogCopyPart struct {
	Data []byte `json:"data,omitempty"`
}

// A LogCopyID names the attempt whose output a copy has. It includes the node, since both sides of a partition can use the same epoch.
type LogCopyID struct {
	Job         string     `json:"job"`
	Incarnation int64      `json:"life"`
	Slot        int        `json:"slot"`
	Epoch       uint64     `json:"epoch"`
	Node        api.NodeID `json:"node"`
}

// LogCopiesRequest is the request of [OfferLogCopies].
type LogCopiesRequest struct {
	Offers []LogCopyOffer `json:"offers"`
	// HasLostCopies asks for the copies again that the caller is believed to have.
	HasLostCopies bool `json:"lost,omitempty"`
}

// A LogCopyOffer describes one copy. Without Data, it only asks how much of the copy the node has.
type LogCopyOffer struct {
	ID       LogCopyID    `json:"id"`
	Size     int          `json:"size"`     // of the whole file, in bytes
	Finished time.Time    `json:"finished"` // when the task exited
	Holders  []api.NodeID `json:"holders"`  // the nodes that have the copy, or are getting it
	Offset   int          `json:"offset,omitempty"`
	Data     []byte       `json:"data,omitempty"`
}

// LogCopiesResponse is the response to [OfferLogCopies].
type LogCopiesResponse struct {
	Received []int `json:"received"` // for each offer, how many bytes of the copy the node has, or LogCopyRefused
}

// LogCopyRefused means that a node does not store a copy, usually for lack of space.
const LogCopyRefused = -1
