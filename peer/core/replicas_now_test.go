package core_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/volumes"
)

// A damaged copy does not wait for its turn, which can be a day away.
func TestCopyNow(t *testing.T) {
	c := newCopying(t, 1, "3", func(j *api.Job) { j.CopyEvery = api.Duration(24 * time.Hour) })
	c.pass(time.Minute)
	c.failed["n2"] = "the copy is damaged"
	c.pass(time.Minute)
	for _, want := range []string{"", "the copy is damaged"} { // the second time, an update has failed
		if kept, busy, fault := c.Volumes().ReplicateNow("data", nodeID("n2"), c.now); !kept || busy || fault != want {
			t.Errorf("got kept %t, busy %t and the fault %q, want true, false and %q", kept, busy, fault, want)
		}
		c.pass(time.Second)
	}
	if kept, _, _ := c.Volumes().ReplicateNow("other", nodeID("n2"), c.now); kept {
		t.Error("the node says that it keeps copies of a volume that it does not have")
	}
	if got := volumes.PrimaryNode(c.World(c.now), "data"); got != nodeID("n1") {
		t.Errorf("the home is %s, want n1", nodeNames[got])
	}
}
