package presence

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/gossip/members"
)

func TestStatusNews(t *testing.T) {
	all := map[string]members.Member{
		"reloaded":  {ID: "a", Status: members.Failed},
		"successor": {ID: "a", Status: members.Alive},
		"dead":      {ID: "b", Status: members.Failed},
	}
	for name, want := range map[string]string{
		"reloaded": "member has restarted", "successor": "member is alive", "dead": "member is failed",
	} {
		if got := statusNews(all[name], all); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

// A refresh lists the members before it notifies the detector.
func TestNewBootDoesNotInheritADeath(t *testing.T) {
	detector := &failureDetector{core: members.NewDetector(nil)}
	detector.core.Members(map[string]string{"a": "old"}, time.Minute)
	detector.core.Connected("a")
	dial := detector.core.Disconnected("a")[0]
	detector.core.Dialed("a", dial.Round, members.ProbeRefused, time.Now())

	for boot, want := range map[string]bool{"old": true, "new": false} {
		detector.newestBoot = func(id string) (members.Member, bool) { return members.Member{ID: id, Boot: boot}, true }
		if got, _, _ := detector.dead("a"); got != want {
			t.Errorf("with the %s boot listed: got dead = %v, want %v", boot, got, want)
		}
	}
}
