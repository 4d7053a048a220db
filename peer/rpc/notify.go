package rpc

import (
	"time"

	"github.com/exitae337/orchestergo/peer/core/notifications"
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
	Readiness notifications.Readiness `json:"readiness,omitempty"`
}

// CallReceiverRequest is the request of CallReceiver. The node takes the URL from its own table.
type CallReceiverRequest struct {
	Receiver    string               `json:"receiver"`
	Incarnation uint64               `json:"life"`
	Items       []notifications.Item `json:"items,omitempty"`  // none in a test or a heartbeat
	Others      int                  `json:"others,omitempty"` // see [notifications.Send]
}

// CallReceiverResponse is the response to CallReceiver.
type CallReceiverResponse struct {
	Failure    string        `json:"failure,omitempty"`    // why the receiver has not taken the message
	TooMany    bool          `json:"too_many,omitempty"`   // a call from another node would be one too many
	Rejected   bool          `json:"rejected,omitempty"`   // see [notifications.Result]
	Pause      time.Duration `json:"pause,omitempty"`      // see [notifications.Result]
	Unanswered bool          `json:"unanswered,omitempty"` // see [notifications.Result]
}
