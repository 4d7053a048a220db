package volumes

import (
	"testing"
	"time"
)

func TestNeedsDuplicate(t *testing.T) {
	times := func(seconds ...int64) (all []time.Time) {
		for _, s := range seconds {
			all = append(all, time.Unix(s, 0))
		}
		return all
	}

	for name, tt := range map[string]struct {
		own, elsewhere         []time.Time
		wantMove, wantFailover bool
	}{
		"an incomplete copy":             {nil, nil, false, false},
		"one snapshot":                   {times(1), nil, false, true},
		"the only copy":                  {times(1, 2), nil, true, true},
		"another copy has all":           {times(1, 2), times(1, 2), false, false},
		"another copy lacks the newest":  {times(1, 2), times(1), false, true},
		"another copy has a gap":         {times(1, 2, 3), times(1, 3), true, true},
		"two other copies have them all": {times(1, 2, 3), times(1, 3, 2, 3), false, false},
	} {
		if got := needsDuplicate(tt.own, tt.elsewhere, false); got != tt.wantMove {
			t.Errorf("%s, in a move: got %t, want %t", name, got, tt.wantMove)
		}
		if got := needsDuplicate(tt.own, tt.elsewhere, true); got != tt.wantFailover {
			t.Errorf("%s, in a failover: got %t, want %t", name, got, tt.wantFailover)
		}
	}
}
