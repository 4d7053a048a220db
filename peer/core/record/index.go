package record

import (
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
)

// Involves reports whether a node has the slot, or a copy of the task that serves until the next one is good.
func (a *Assignment) Involves(id api.NodeID) bool {
	return a.Owner() == id || a.Earlier != nil && a.Earlier.Node == id
}

// Rules returns how records of the replicated table depend on each other. The record of a slot
// stays exactly as long as its job has that life. The table remembers a removed job for a while,
// and so its slots too: all nodes see the last of its tasks stop. Only jobs, volumes, secrets, tokens and homes
// can be set aside after a long absence.
func Rules() gossip.Rules {
	return gossip.Rules{
		Parent: func(key string) string {
			if k, err := ParseSlotKey(key); err == nil {
				return JobKey(k.Job)
			}
			return ""
		},
		Keep: func(r, parent gossip.Record) bool {
			k, err := ParseSlotKey(r.Key)
			if err != nil {
				return !strings.HasPrefix(r.Key, "a/")
			}
			return parent.Key != "" && int64(parent.Stamp.Major) == k.Incarnation
		},
		Created: func(r gossip.Record) (int64, bool) {
			kind, _, _ := strings.Cut(r.Key, "/")
			if IsPin(r.Key) && !r.Removed {
				return r.Time, true
			}
			if r.Removed || !slices.Contains([]string{JobPrefix, VolumePrefix, SecretPrefix, TokenPrefix}, kind+"/") {
				return 0, false
			}
			return int64(r.Stamp.Major), true
		},
	}
}
