package rpc

import (
	"time"

	"github.com/exitae337/orchestergo/peer/core/notices"
)

// Operations for notifications.
var (
	// Notifies asks a node how fit it is to send notifications.
	Notifies = Op[Empty, NotifiesResponse]{name: "notifies", protocol: dataProtocol}
	// CallReceiver has a node call a receiver, which the sender may not reach itself.
	CallReceiver = Op[CallReceiverRequest, CallReceiverResponse]{name: "call receiver", protocol: dataProtocol}
)

// NotifiesResponse is the response to Notifies.
type NotifiesResponse struct {
	Readiness notices.Readiness `json:"readiness,omitempty"`
}

// CallReceiverRequest is the request of CallReceiver. The node takes the URL from its own table.
type CallReceiverRequest struct {
	Receiver    string         `json:"receiver"`
	Incarnation uint64         `json:"life"`
	Items       []notices.Item `json:"items,omitempty"`  // none in a test or a heartbeat
	Others      int            `json:"others,omitempty"` // see [notices.Send]
}

// CallReceiverResponse is the response to CallReceiver.
type CallReceiverResponse struct {
	Failure    string        `json:"failure,omitempty"`    // why the receiver has not taken the message
	TooMany    bool          `json:"too_many,omitempty"`   // a call from another node would be one too many
	Rejected   bool          `json:"rejected,omitempty"`   // see [notices.Result]
	Pause      time.Duration `json:"pause,omitempty"`      // see [notices.Result]
	Unanswered bool          `json:"unanswered,omitempty"` // see [notices.Result]
}
