package replica

import (
	"bytes"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/gossip"
)

// recordHead begins each record in a data file, after its checksum.
var recordHead = []byte(`{"k":"`)

// Salvage returns the intact records in the content of a damaged data file, sorted by key. It needs none of the
// file's structure, since each record has a checksum. Of several versions of a record it returns the newest.
// Records may be missing, and some may be a few seconds out of date.
func Salvage(file []byte) []gossip.Record {
	const sumSize = 4
	found := map[string]gossip.Record{}
	for at := sumSize; at < len(file); at += len(recordHead) {
		i := bytes.Index(file[at:], recordHead)
		if i < 0 {
			break
		}
		at += i
		rest := file[at:]
		if next := bytes.Index(rest[1:], recordHead); next >= 0 { // no record has another inside, so the file is read only once
			rest = rest[:1+next]
		}
		var raw json.RawMessage
		var r gossip.Record
		if json.NewDecoder(bytes.NewReader(rest)).Decode(&raw) != nil || decodeDisk(file[at-sumSize:at+len(raw)], &r) != nil ||
			r.Check() != nil {
			continue
		}
		if old, ok := found[r.Key]; !ok || r.Stamp.Compare(old.Stamp) > 0 {
			found[r.Key] = r
		}
	}
	return slices.SortedFunc(maps.Values(found), func(a, b gossip.Record) int { return strings.Compare(a.Key, b.Key) })
}

// WriteStore adds records to the data file at path, which it creates if there is none, and waits for the disk.
func WriteStore(path string, recs []gossip.Record, log logrus.FieldLogger) error {
	s, _, _, err := OpenStore(path, log)
	if err != nil {
		return err
	}
	s.Commit(Batch{Put: recs})
	return errors.Join(s.commitPending(), s.Close())
}
