// Package gossiptest has records for the tests of the table: those of jobs and their slots, as simple as they can be.
package gossiptest

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/gossip"
)

// Rules are the table's rules for the test records. "j/NAME" has the incarnation of a job in Stamp.Major, and is
// the parent of "a/NAME/INCARNATION/SLOT", which is kept only while the job has exactly that incarnation.
var Rules = gossip.Rules{
	Parent: func(key string) string {
		if p := strings.Split(key, "/"); len(p) == 4 && p[0] == "a" {
			return "j/" + p[1]
		}
		return ""
	},
	Keep: func(r, parent gossip.Record) bool {
		p := strings.Split(r.Key, "/")
		return len(p) != 4 || p[2] == strconv.FormatUint(parent.Stamp.Major, 10)
	},
	Created: func(r gossip.Record) (int64, bool) {
		return int64(r.Stamp.Major), strings.HasPrefix(r.Key, "j/")
	},
}

// Start is when the records were written.
var Start = time.UnixMilli(1_000_000_000)

// Job returns the record of a job.
func Job(name string, incarnation, version uint64, writer string) gossip.Record {
	return gossip.Record{
		Key: "j/" + name, Stamp: gossip.Stamp{Major: incarnation, Minor: version, Writer: writer},
		Value: fmt.Appendf(nil, "%s %d %d %s", name, incarnation, version, writer), Time: Start.UnixMilli(),
	}
}

// Slot returns the record of a slot.
func Slot(name string, incarnation uint64, slot int, epoch uint64, writer string) gossip.Record {
	return gossip.Record{
		Key: fmt.Sprintf("a/%s/%d/%d", name, incarnation, slot), Stamp: gossip.Stamp{Major: epoch, Writer: writer},
		Value: fmt.Appendf(nil, "%d %s", epoch, writer), Time: Start.UnixMilli(),
	}
}

// Tombstone returns the tombstone of r. Within one incarnation, a removal is greater than every other version.
func Tombstone(r gossip.Record, at time.Time, writer string) gossip.Record {
	r.Removed, r.Time = true, at.UnixMilli()
	r.Stamp.Mid, r.Stamp.Writer = "x", writer
	return r
}

// Many returns n records, of a job and its slots.
func Many(n int) []gossip.Record {
	out := []gossip.Record{Job("web", 7, 1, "n1")}
	for i := range n - 1 {
		out = append(out, Slot("web", 7, i, 1, "12D3KooWBmAwcd4PJNJvfV89HwE48nwkRmAgo8Vy3uQEyNNHBox2.0123456789abcdef"))
	}
	return out
}
