package isolation_test

import (
	"testing"

	"github.com/exitae337/orchestergo/peer/core/isolation"
	"github.com/exitae337/orchestergo/peer/core/record"
)

func TestSettingAtStart(t *testing.T) {
	t.Parallel()
	stamp := record.Writer("a").FirstStamp(1)
	settings := map[string]record.Isolation{
		"none":     {},
		"default":  {Isolated: true, IsDefault: true, Stamp: stamp},
		"limited":  {IsDefault: true, Stamp: stamp},
		"isolated": {Isolated: true, Stamp: stamp},
		"open":     {Stamp: stamp},
	}

	for _, test := range []struct {
		name, stored string
		start        isolation.Start
		canFilter    bool
		want         string
	}{
		{"new cluster", "none", isolation.Start{IsNew: true}, true, "default"},
		{"new cluster without root", "none", isolation.Start{IsNew: true}, false, "limited"},
		{"new cluster with the flag", "none", isolation.Start{IsNew: true, WantsOpen: true}, true, "open"},
		{"upgrade", "none", isolation.Start{HadJobs: true}, true, "none"},
		{"upgrade without jobs", "none", isolation.Start{}, true, "none"},
		{"upgrade with the flag", "none", isolation.Start{HadJobs: true, WantsOpen: true}, true, "open"},
		{"restart without root", "default", isolation.Start{}, false, "default"},
		{"flag before the first job", "default", isolation.Start{WantsOpen: true}, true, "open"},
		{"flag after the first job", "default", isolation.Start{HadJobs: true, WantsOpen: true}, true, "default"},
		{"flag after orch network isolate", "isolated", isolation.Start{WantsOpen: true}, true, "isolated"},
		{"restart after orch network open", "open", isolation.Start{}, true, "open"},
		{"root before the first job", "limited", isolation.Start{}, true, "default"},
		{"root after the first job", "limited", isolation.Start{HadJobs: true}, true, "limited"},
		{"still without root", "limited", isolation.Start{}, false, "limited"},
		{"flag in a limited cluster", "limited", isolation.Start{HadJobs: true, WantsOpen: true}, false, "open"},
	} {
		test.start.Stored = settings[test.stored]
		got := test.start.Stored
		if next, changes := test.start.Setting(func() bool { return test.canFilter }); changes {
			got = next
			got.Stamp = stamp
		}

		if want := settings[test.want]; got != want {
			t.Errorf("%s: got %+v, want %+v", test.name, got, want)
		}
	}
}
