package record

import (
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/gossip"
)

// Rules tells the replicated table how records depend on each other. The record of a slot stays exactly as long as its job has
// that incarnation. The table remembers a removed job for a while, and so its slots too: all nodes see the last of its tasks
// stop. Only jobs, volumes, secrets, tokens, receivers and pins can be quarantined when a node returns from a long absence.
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
			if r.Removed || !slices.Contains([]string{JobPrefix, VolumePrefix, SecretPrefix, TokenPrefix, ReceiverPrefix}, kind+"/") {
				return 0, false
			}
			return int64(r.Stamp.Major), true
		},
	}
}
