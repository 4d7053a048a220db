package volumes

import (
	"testing"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
)

// A primary begins at most one incarnation of a copy in each round, and none on a node that has been away for policy.ReplaceAfter.
func TestFailoverOutranksAllIncarnationsOfACutOffPrimary(t *testing.T) {
	rounds := uint64(policy.ReplaceAfter / copyCheckPause)
	if got := record.OverridingStamp(gossip.Stamp{}).Major; got <= 2*rounds { // twice, since it takes time to notice an absence
		t.Errorf("a failover skips %d incarnations, want more than %d", got, 2*rounds)
	}
}
