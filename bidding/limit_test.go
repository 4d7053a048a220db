package bidding_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip/wire"
)

func TestANodeHasALimitOfTasks(t *testing.T) {
	var claims []bidding.Claim
	for slot := range bidding.MaxNodeTasks {
		claims = append(claims, claim(slot, 1, api.Resources{}))
	}
	full := bidding.NewLedger(mem(1024), claims)
	withRoom := full.Without("web", 1, 0).Without("web", 1, 1)

	for name, c := range map[string]struct {
		ledger bidding.Ledger
		claim  bidding.Claim
		fits   bool
	}{
		"another task":            {full, claim(-1, 1, api.Resources{}), false},
		"a task that it has":      {full, claims[0], true},
		"after others have ended": {withRoom, claim(-1, 1, api.Resources{}), true},
	} {
		if refusal := c.ledger.CheckFit(c.claim); (refusal == nil) != c.fits {
			t.Errorf("%s: got the refusal %v, want it to fit: %t", name, refusal, c.fits)
		}
	}

	call := bidding.Call{Wire: wire.MaxVersion, Job: api.Job{Name: "other", Driver: "process"}, Slots: []int{0, 1, 2}}
	bid := bidding.MakeBid(call, bidding.Bidder{Drivers: map[string]string{"process": ""}, MaxStarts: 1, Ledger: withRoom})
	if got := len(bid.Scores); got != 2 {
		t.Errorf("the node bids for %d tasks, want 2: %v", got, bid.Refusal)
	}
}
