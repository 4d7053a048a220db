package agent

import (
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/identity"
)

func TestNodeKeepsItsNameWhenItsHostGetsAnother(t *testing.T) {
	dir, err := identity.Open(t.TempDir())
	testkit.Must(t, err)
	defer func() { testkit.Must(t, dir.Close()) }()
	for _, start := range []struct{ host, given, want string }{{"old", "", "old"}, {"new", "", "old"},
		{"new", "n1", "n1"}, {"third", "", "n1"}} {
		a := &agent{Hostname: start.host, Name: start.given, Log: testkit.Quiet(), dir: dir}
		a.loadIdentity("cluster")
		a.store(identity.Settings{Cluster: "cluster", Name: a.known.name})
		if got := a.name(); got != start.want {
			t.Errorf("on the host %s with --name %q, the node is %s, want %s", start.host, start.given, got, start.want)
		}
	}
}
