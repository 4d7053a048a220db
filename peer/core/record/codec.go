package record

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// Encode returns a table record whose value is v as JSON. The fields of v that follow from the key and the stamp are not in the
// value.
func Encode(key string, v any, stamp gossip.Stamp, removed bool, now time.Time) (gossip.Record, error) {
	b, err := json.Marshal(v)
	if err != nil {
		return gossip.Record{}, fmt.Errorf("encode %s: %w", key, err)
	}
	return gossip.Record{Key: key, Value: b, Stamp: stamp, Removed: removed, Time: now.UnixMilli()}, nil
}

// decode parses the key of a table record with parse, and its value as the JSON of a T.
func decode[T, K any](r gossip.Record, parse func(string) (K, error)) (v *T, key K, err error) {
	key, err = parse(r.Key)
	if err != nil {
		return nil, key, err
	}
	v = new(T)
	if err := wire.Unmarshal(r.Value, v); err != nil {
		return nil, key, fmt.Errorf("decode %s: %w", r.Key, err)
	}
	return v, key, nil
}

// Marshal encodes a whole table record, with key and stamp, so that it can be sent in an award or a response.
func Marshal(r gossip.Record) []byte {
	b, err := json.Marshal(r)
	if err != nil {
		return nil // a record is plain values: cannot happen
	}
	return b
}

// Unmarshal decodes what [Marshal] has encoded on another node, and checks that it is a valid table record.
func Unmarshal(b []byte) (gossip.Record, error) {
	var r gossip.Record
	if err := wire.Unmarshal(b, &r); err != nil {
		return r, fmt.Errorf("decode a record: %w", err)
	}
	return r, r.Check()
}

// maxMemory bounds the measured figures in records, so that their sums do not overflow.
const maxMemory = 1 << 46

// plausibleMemory returns the measured figure b of a record, within the bounds of what a machine can have.
func plausibleMemory(b api.Bytes) api.Bytes { return min(max(b, 0), maxMemory) }
