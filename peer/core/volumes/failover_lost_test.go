package volumes

import (
	"testing"

	"github.com/exitae337/orchestergo/peer/core/record"
)

// A volume that has lost its failover becomes a copy, and the winner overwrites it. So a confirmed primary must never count.
func TestHasLostFailover(t *testing.T) {
	unconfirmed := &record.Volume{Priority: 2, Quorum: &record.Quorum{Unconfirmed: true}}
	higher := &record.Volume{Priority: 3}

	for name, tt := range map[string]struct {
		volume, primary *record.Volume
		want            bool
	}{
		"unconfirmed and outranked": {unconfirmed, higher, true},
		"confirmed":                 {&record.Volume{Priority: 2, Quorum: &record.Quorum{}}, higher, false},
		"without a quorum":          {&record.Volume{Priority: 2}, higher, false},
		"already a copy":            {&record.Volume{Copy: true, Quorum: unconfirmed.Quorum}, higher, false},
		"it is the primary":         {unconfirmed, unconfirmed, false},
		"the other is demoted":      {unconfirmed, &record.Volume{Priority: 3, AwaitsDemotion: true}, false},
		"no primary":                {unconfirmed, nil, false},
		"no volume":                 {nil, higher, false},
	} {
		if got := hasLostFailover(tt.volume, tt.primary); got != tt.want {
			t.Errorf("%s: got %t, want %t", name, got, tt.want)
		}
	}
}
