package alerts_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/record"
)

func TestOnlyTheOldDefaultAlerts(t *testing.T) {
	stamp := gossip.Stamp{Major: 1}
	for name, setting := range map[string]record.Isolation{
		"isolated": {Isolated: true, Stamp: stamp},
		"opened":   {Stamp: stamp},
		"limited":  {IsDefault: true, Stamp: stamp},
	} {
		h := newHomes("a1")
		h.index.Isolation = setting
		if got := alerts.List(h.input()); len(got) > 0 {
			t.Errorf("%s: got %+v, want no alert", name, got)
		}
	}

	h := newHomes("a1")
	h.index.Isolation = record.Isolation{}
	got := alerts.List(h.input())
	if len(got) != 1 || got[0].Kind != api.AlertClusterOpen || got[0].Dismissible {
		t.Fatalf("without a setting: got %+v, want one alert that only a choice ends", got)
	}
	for _, choice := range []string{"orch network isolate", "orch network open"} {
		if !strings.Contains(got[0].Message, choice) {
			t.Errorf("got %q, want %q in it", got[0].Message, choice)
		}
	}
}
