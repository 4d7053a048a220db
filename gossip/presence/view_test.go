package presence

import (
	"testing"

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
