package core_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A node tells its version and commit, and they fit beside the longest values of its other tags.
func TestTagsHaveTheCommit(t *testing.T) {
	const room = 400 // what Serf's 512 bytes leave for the values
	for commit, want := range map[string]string{"": "", "1a2b3c4d5e6f1a2b3c4d5e6f1a2b3c4d5e6f1a2b": "1a2b3c4"} {
		c := core.New(core.Config{
			ID: nodetest.ID("n1"), Boot: "b1", Name: strings.Repeat("n", 63), Version: "10.10.10-rc.1", Commit: commit,
			Labels: map[string]string{"zone": strings.Repeat("z", 128)}, Allow: append(api.Allowances(), api.NoNetworkVolumes),
			Capacity: api.Resources{CPUs: 512 * api.Core, Memory: 8 << 40}, Drivers: []string{"docker", "process"}, Snap: true,
			Zones: time.LoadLocation, Cluster: nodetest.Cluster{Replica: gossip.NewTable(record.Rules()),
				Others: new([]members.Member)}, Log: testkit.Quiet(),
		})
		c.Machine.SetDisk(world.Disk{Size: 90 << 40, Free: 80 << 40})
		c.Machine.SetDriverFault("process", strings.Repeat("why ", 100))
		size := 0
		for _, value := range c.Publisher.Tags() {
			size += len(value)
		}
		var n world.Node
		n.ReadTags(c.Publisher.Tags())
		if n.Version != "10.10.10-rc.1" || n.Commit != want || size > room {
			t.Errorf("got version %q and commit %q in %d bytes, want 10.10.10-rc.1 and %q in at most %d", n.Version, n.Commit, size, want, room)
		}
	}
}
