package logcopy_test

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// boot starts a node, and waits until all nodes see each other.
func boot(c *peertest.Cluster, n *peertest.Node) {
	n.Start()
	c.Within(time.Minute, "the node is back", peertest.Ready(c.Nodes))
}

// A power cut damages the container's log, and perhaps the copy beside it.
func TestOutputSurvivesAPowerCutOfItsNode(t *testing.T) {
	for name, damage := range map[string]func(t *testing.T, file string){
		"intact copy":  func(*testing.T, string) {},
		"missing copy": func(t *testing.T, file string) { testkit.Must(t, os.Remove(file)) },
		"empty copy":   func(t *testing.T, file string) { testkit.Write(t, file, "") },
		"zeroed copy": func(t *testing.T, file string) {
			testkit.Write(t, file, strings.Repeat("\x00", len(testkit.Read(t, file))))
		},
	} {
		t.Run(name, func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
				printSlots(c)
				complete(c, peertest.Batch("sum", 1))
				owner := c.OwnerOf("sum.0")
				ownCopy := copiesOn([]*peertest.Node{owner}, "sum")[0]
				want := testkit.Read(t, ownCopy)

				c.Unplug(owner)
				owner.Wait()
				owner.Engine.CutLogs()
				damage(t, ownCopy)
				boot(c, owner)
				wantEachOnce(c, "sum", 1)

				c.Pass(time.Minute)
				wantEachOnce(c, "sum", 1)
				files := copiesOn(c.Nodes, "sum")
				isChanged := func(file string) bool { return testkit.Read(t, file) != want }
				if len(files) != 3 || slices.ContainsFunc(files, isChanged) {
					t.Errorf("got the copies %q, want three that are unchanged", files)
				}
			})
		})
	}
}

// After a reboot, a log that is longer than its copy is served only if it is undamaged.
func TestLongOutputAfterAPowerCut(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 1}, func(t *testing.T, c *peertest.Cluster) {
		printSlots(c, slices.Repeat([]string{strings.Repeat("x", 1023)}, 1500)...)
		complete(c, peertest.Batch("sum", 1))
		owner := c.Nodes[0]

		c.Unplug(owner)
		boot(c, owner)
		if got, gaps := read(c, "sum", -1); len(got) != 1501 || len(gaps) > 0 {
			t.Errorf("an undamaged log: got %d lines and the faults %q, want 1501 lines", len(got), gaps)
		}

		c.Unplug(owner)
		owner.Engine.CutLogs()
		boot(c, owner)
		if got, gaps := read(c, "sum", -1); len(got) != 1025 || !slices.Equal(gaps, []api.Code{api.LogsMissing}) {
			t.Errorf("a damaged log: got %d lines and the faults %q, want 1025 lines and %s", len(got), gaps, api.LogsMissing)
		}
		if got, gaps := read(c, "sum", 1); !slices.Equal(got, []string{"sum.0"}) || len(gaps) > 0 {
			t.Errorf("the last line: got %q and the faults %q, want sum.0", got, gaps)
		}
	})
}
