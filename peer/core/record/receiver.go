package record

import (
	"fmt"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// ReceiverPrefix begins the key of every receiver of notifications.
const ReceiverPrefix = "n/"

// Receiver is the record of a webhook that is notified of alerts. It is never changed in place.
type Receiver struct {
	Format   api.ReceiverFormat `json:"format"`
	Host     string             `json:"host"`          // what may be shown of the URL
	URL      []byte             `json:"url"`           // encrypted like a secret, under the name from [ReceiverSealName]
	Disabled bool               `json:"off,omitempty"` // nothing is sent to it

	ClusterName string `json:"cluster_name,omitempty"` // what its messages call the cluster; may be ""

	Name    string       `json:"-"`
	Stamp   gossip.Stamp `json:"-"` // Major is when the receiver was added, in Unix ms
	Removed bool         `json:"-"`
	By      string       `json:"-"` // the name of the token with which a user wrote this version, see [Sign]
}

// ReceiverKind declares the records n/NAME. An unreadable record becomes a receiver without a URL. It replaces the previous version,
// because the unreadable write may have disabled the receiver.
var ReceiverKind = declare(Kind[string, *Receiver]{
	Prefix:          ReceiverPrefix,
	Subject:         subjectWithNoun("receiver"),
	Created:         incarnationOf,
	SealedPartName:  "its URL",
	ResealWhenReady: true,
	HasPrecedence:   true,
	ParseKey:        nameIn[string],
	Decode:          decodeReceiver,
	Unreadable:      func(r gossip.Record, _ error) *Receiver { return blankReceiver(r) },
	Seal: func(r *Receiver, seal Sealer) (*Receiver, bool) {
		url, changed := seal(ReceiverSealName(r.Name), r.SealedURL())
		next := *r
		next.URL = url.Sealed
		return &next, changed
	},
	Restore: func(r *Receiver, fresh gossip.Stamp) {
		r.Disabled = true
		r.Stamp = fresh
	},
})

func (r *Receiver) stamp() *gossip.Stamp { return &r.Stamp }

// ReceiverSealName returns the name under which the URL of the named receiver is sealed. No secret can have that name.
func ReceiverSealName(name string) string { return "receiver@" + name }

// SealedURL returns the encrypted URL as a value that can be decrypted with the cluster secret.
func (r *Receiver) SealedURL() SealedValue { return SealedValue{Sealed: r.URL} }

// Record encodes the receiver for the table.
func (r *Receiver) Record(now time.Time) (gossip.Record, error) {
	return Encode(ReceiverPrefix+r.Name, r, r.Stamp, r.Removed, now)
}

func decodeReceiver(rec gossip.Record) (*Receiver, error) {
	r := blankReceiver(rec)
	if r == nil {
		return nil, fmt.Errorf("invalid record key %.80q for a notification receiver", rec.Key)
	}
	if err := wire.Unmarshal(rec.Value, r); err != nil {
		return nil, fmt.Errorf("cannot decode record %s: %w", rec.Key, err)
	}
	return r, nil
}

// blankReceiver returns a receiver with only the record's metadata filled in, or nil if the key is malformed.
func blankReceiver(r gossip.Record) *Receiver {
	name := strings.TrimPrefix(r.Key, ReceiverPrefix)
	if !api.ValidReceiverName(name) {
		return nil
	}
	return &Receiver{Name: name, Stamp: r.Stamp, Removed: r.Removed, By: SignerOf(r)}
}
