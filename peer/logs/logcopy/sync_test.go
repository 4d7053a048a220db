package logcopy_test

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/peer/logs/logcopy"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// When a job is complete, three disks have each copy. A node whose disk fails to sync does not count.
func TestCopiesAreOnDiskWhenAJobIsComplete(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 4}, func(t *testing.T, c *peertest.Cluster) {
		failing := c.Nodes[3]
		logcopy.FailingDirs.Store(filepath.Join(failing.DataDir, identity.LogCopies), nil)
		c.Did(c.Nodes[0].Agent.CordonNode(t.Context(), failing.Name))
		c.Pass(time.Second)
		printSlots(c)
		complete(c, peertest.Batch("sum", 20))

		files := copiesOn(c.Nodes, "sum")
		if len(files) != 60 {
			t.Errorf("got %d copies, want 60", len(files))
		}
		for _, file := range files {
			dir := filepath.Dir(file)
			for _, path := range []string{file, dir, filepath.Dir(dir)} {
				if _, isSynced := logcopy.Synced.Load(path); !isSynced {
					t.Errorf("%s has not been synced", path)
				}
			}
		}
	})
}
