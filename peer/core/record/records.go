package record

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// Encode returns a record with v as JSON. The fields of v that follow from the key and the stamp are not in it.
func Encode(key string, v any, stamp gossip.Stamp, removed bool, now time.Time) (gossip.Record, error) {
	b, err := json.Marshal(v)
	if err != nil {
		return gossip.Record{}, fmt.Errorf("encode %s: %w", key, err)
	}
	return gossip.Record{Key: key, Value: b, Stamp: stamp, Removed: removed, Time: now.UnixMilli()}, nil
}

// decode reads the key of a record, and its value as JSON.
func decode[T, K any](r gossip.Record, parse func(string) (K, error)) (v *T, key K, err error) {
	if key, err = parse(r.Key); err != nil {
		return nil, key, err
	}
	v = new(T)
	if err := wire.Unmarshal(r.Value, v); err != nil {
		return nil, key, fmt.Errorf("decode %s: %w", r.Key, err)
	}
	return v, key, nil
}
