package record

import (
	"fmt"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
)

// ReceiverPrefix begins the key of every receiver of notifications. Nodes of earlier releases pass these records on, and send nothing.
const ReceiverPrefix = "n/"

// Receiver is the record of a webhook that is told of alerts. It is never changed in place.
type Receiver struct {
	Format api.ReceiverFormat `json:"format"`
	Host   string             `json:"host"`          // what may be shown of the URL
	URL    []byte             `json:"url"`           // sealed as the value of a secret with the name [ReceiverSeal] is
	Off    bool               `json:"off,omitempty"` // nothing is sent to it

	Name    string       `json:"-"`
	Stamp   gossip.Stamp `json:"-"` // Major is when the receiver was added, in Unix ms
	Removed bool         `json:"-"`
	By      string       `json:"-"` // the name of the token with which a user wrote this version, see [Sign]
}

// ReceiverSeal returns the name under which the URL of the named receiver is sealed. No secret can have that name.
func ReceiverSeal(name string) string { return "receiver@" + name }

// SealedURL returns the URL in the form in which the cluster's secret opens it.
func (r *Receiver) SealedURL() SealedValue { return SealedValue{Sealed: r.URL} }

// Record encodes the receiver for the table.
func (r *Receiver) Record(now time.Time) (gossip.Record, error) {
	return Encode(ReceiverPrefix+r.Name, r, r.Stamp, r.Removed, now)
}

// DecodeReceiver decodes the record of a receiver. If only the value cannot be read, it returns with the error a receiver without
// a URL, which takes the place of the version before: that one may be on, and this one off.
func DecodeReceiver(rec gossip.Record) (*Receiver, error) {
	name := strings.TrimPrefix(rec.Key, ReceiverPrefix)
	if !api.ValidReceiverName(name) {
		return nil, fmt.Errorf("%.80q is not the key of a receiver", rec.Key)
	}
	r, _, err := decode[Receiver](rec, func(key string) (string, error) { return key, nil })
	if err != nil {
		r = &Receiver{}
	}
	r.Name, r.Stamp, r.Removed, r.By = name, rec.Stamp, rec.Removed, SignerOf(rec)
	return r, err
}
