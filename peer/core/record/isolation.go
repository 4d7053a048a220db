package record

import (
	"time"

	"github.com/exitae337/orchestergo/gossip"
)

// IsolationKey is the key of the only [Isolation] in the table.
const IsolationKey = "isolation"

// Isolation is the record that says whether the cluster enforces the networks of jobs. A cluster without it is open, which was the
// default up to 0.9.0.
type Isolation struct {
	Isolated bool `json:"isolated"`
	// IsDefault says that the first node of a new cluster has written the record, and that no operator has chosen since.
	IsDefault bool `json:"default,omitempty"`

	Stamp gossip.Stamp `json:"-"`
}

// IsStored reports whether the table has the record.
func (i *Isolation) IsStored() bool { return i.Stamp != gossip.Stamp{} }

// IsChosen reports whether an operator has isolated or opened the cluster.
func (i *Isolation) IsChosen() bool { return i.IsStored() && !i.IsDefault }

// IsLimited reports whether the cluster is open only because its first node cannot filter. Such a cluster refuses the jobs that rely on
// isolation.
func (i *Isolation) IsLimited() bool { return i.IsDefault && !i.Isolated }

// IsolationKind declares the record with the key "isolation".
var IsolationKind = declare(Kind[string, *Isolation]{
	Prefix:        IsolationKey,
	Subject:       func(string) string { return "the network isolation setting" },
	HasPrecedence: true,
	ParseKey:      nameIn[string],
	Decode:        decodeIsolation,
	Restore:       func(i *Isolation, fresh gossip.Stamp) { i.Stamp = fresh },
})

func (i *Isolation) stamp() *gossip.Stamp { return &i.Stamp }

// Record encodes i for the table.
func (i *Isolation) Record(now time.Time) (gossip.Record, error) {
	return Encode(IsolationKey, i, i.Stamp, false, now)
}

func decodeIsolation(r gossip.Record) (*Isolation, error) {
	isolation, _, err := decode[Isolation](r, nameIn[string])
	if err != nil {
		return nil, err
	}

	isolation.Stamp = r.Stamp
	return isolation, nil
}
