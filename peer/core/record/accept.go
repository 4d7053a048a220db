package record

import (
	"encoding/json"
	"fmt"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/wire"
)

func Marshal(r gossip.Record) []byte {
	b, err := json.Marshal(r)
	if err != nil {
		return nil // a record is plain values: cannot happen
	}
	return b
}

// Unmarshal reads a record that another node sent in an award or an answer.
func Unmarshal(b []byte) (gossip.Record, error) {
	var r gossip.Record
	if err := wire.Unmarshal(b, &r); err != nil {
		return r, fmt.Errorf("decode a record: %w", err)
	}
	return r, r.Check()
}
