package rpc_test

import (
	"encoding/json"
	"testing"

	"github.com/exitae337/orchestergo/peer/rpc"
)

func TestGoodbyeOfAReloadKeepsItsSpelling(t *testing.T) {
	got, err := json.Marshal(rpc.GoodbyeRequest{Boot: "b1", Lingers: true})
	if want := `{"boot":"b1","lingers":true}`; string(got) != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}
