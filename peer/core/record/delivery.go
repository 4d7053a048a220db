package record

import (
	"fmt"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
)

// DeliveryPrefix begins the key of every [Delivery]. A backup does not need these records.
const DeliveryPrefix = "nd/"

// A DeliveryKey names the record that one boot of an agent keeps for a receiver.
type DeliveryKey struct {
	Receiver string
	Writer   Writer
}

// String returns the key in the table.
func (k DeliveryKey) String() string { return DeliveryPrefix + k.Receiver + "/" + string(k.Writer) }

// ParseDeliveryKey is the inverse of [DeliveryKey.String].
func ParseDeliveryKey(key string) (DeliveryKey, error) {
	rest, ok := strings.CutPrefix(key, DeliveryPrefix)
	name, writer, _ := strings.Cut(rest, "/")
	if !ok || !api.ValidReceiverName(name) || writer == "" {
		return DeliveryKey{}, fmt.Errorf("invalid record key %.80q for a notification delivery", key)
	}
	return DeliveryKey{name, Writer(writer)}, nil
}

// Delivery records which notifications a receiver has been sent, and which are pending. It is never changed in place.
//
// Each sending node has its own record, so that the records from both sides of a partition survive. A node that takes over merges the
// other records into its own, and removes them. A sender's write raises Minor by two and a removal raises it by one, so a removal loses
// to any concurrent write.
type Delivery struct {
	Notices      []Notice  `json:"notices,omitempty"`
	SentAt       time.Time `json:"sent_at,omitzero"`       // when the receiver last took a message
	Sender       string    `json:"sender,omitempty"`       // the name of the node that last reached the receiver, or tried to
	FailingSince time.Time `json:"failing_since,omitzero"` // zero if the last attempt worked
	Error        string    `json:"error,omitempty"`        // of the last attempt; it has no part of the URL
	PausedUntil  time.Time `json:"paused_until,omitzero"`  // the receiver asked not to be called before this time

	Key       DeliveryKey  `json:"-"`
	Stamp     gossip.Stamp `json:"-"` // Major is that of the receiver
	Removed   bool         `json:"-"`
	WrittenAt time.Time    `json:"-"` // by the clock of the writer
}

// DeliveryKind declares the records nd/RECEIVER/WRITER. An unreadable record is ignored, which may repeat a message.
var DeliveryKind = declare(Kind[DeliveryKey, *Delivery]{
	Prefix:    DeliveryPrefix,
	Transient: true,
	ParseKey:  ParseDeliveryKey,
	Decode:    decodeDelivery,
})

func (d *Delivery) stamp() *gossip.Stamp { return &d.Stamp }

// A Notice is what a receiver knows of one alert.
type Notice struct {
	Alert           api.Alert  `json:"alert"`            // the alert as of its latest start
	SeenBy          api.NodeID `json:"seen_by"`          // the node that saw it begin
	Active          bool       `json:"open,omitempty"`   // the alert is still active
	ReportedActive  bool       `json:"told,omitempty"`   // the last message reported the alert as active
	ReportUncertain bool       `json:"unsure,omitempty"` // there were several senders, and ReportedActive may be wrong
	UnreportedCount int        `json:"times,omitempty"`  // how often the alert started without being reported
	ReportedAt      time.Time  `json:"said_at,omitzero"` // when the alert was last reported as active

	// Records that 0.4.0 has stored lack the fields below.
	EndedAt             time.Time `json:"ended_at,omitzero"`   // when it last ended
	SeenOnlyWhileCutOff bool      `json:"cut_off,omitempty"`   // only a node that was cut off has seen it, so it may never have been true
	Relapses            int       `json:"relapses,omitempty"`  // how often the alert was reported as recurring
	Reminders           int       `json:"reminders,omitempty"` // how many reminders were sent
}

// Record encodes the delivery for the table.
func (d *Delivery) Record(now time.Time) (gossip.Record, error) {
	return Encode(d.Key.String(), d, d.Stamp, d.Removed, now)
}

// decodeDelivery decodes the record of a delivery.
func decodeDelivery(r gossip.Record) (*Delivery, error) {
	delivery, key, err := decode[Delivery](r, ParseDeliveryKey)
	if err != nil {
		return nil, err
	}
	delivery.Key = key
	delivery.Stamp = r.Stamp
	delivery.Removed = r.Removed
	delivery.WrittenAt = time.UnixMilli(r.Time)
	return delivery, nil
}
