package bidding_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/bidding"
)

func TestWeightsReachNoRealNode(t *testing.T) {
	got, err := json.Marshal(bidding.Call{Weights: bidding.Weights{"balance": 9}})
	testkit.Must(t, err)
	if strings.Contains(string(got), "balance") {
		t.Errorf("got the call %s, want no weights in it", got)
	}
}
