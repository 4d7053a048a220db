package volumes

import (
	"testing"
	"time"
)

func TestNextOutdatedBefore(t *testing.T) {
	at := func(seconds int) time.Time { return time.Unix(int64(seconds), 0).UTC() }
	now, cutoff := at(1000), at(900)

	for name, tt := range map[string]struct {
		recorded  time.Time
		snapshots []time.Time
		want      time.Time
	}{
		"no copy":                   {},
		"current copies":            {snapshots: []time.Time{at(900), at(990)}},
		"a copy falls behind":       {snapshots: []time.Time{at(899), at(990)}, want: cutoff},
		"it stays behind":           {recorded: at(500), snapshots: []time.Time{at(499), at(990)}, want: at(500)},
		"another copy falls behind": {recorded: at(500), snapshots: []time.Time{at(499), at(800)}, want: cutoff},
		"the clock was set back":    {recorded: at(2000), snapshots: []time.Time{at(990)}},
	} {
		if got := nextOutdatedBefore(tt.recorded, tt.snapshots, cutoff, now); !got.Equal(tt.want) {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}
