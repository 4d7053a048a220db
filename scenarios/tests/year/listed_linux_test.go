package year

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// blockNote keeps m from saving a note beside the volume, as a full disk would, until the returned function is called.
func (m *machine) blockNote(note string) (unblock func()) {
	m.c.pass(0)
	dir := filepath.Join(m.Volumes.OwnDir(volume), note+".new")
	m.c.must(os.Mkdir(dir, 0o700))
	return func() { m.c.must(os.Remove(dir)) }
}

// wantFault waits until orch ps, orch check and the entry of m in orch volume ls all have a text, or until none has it.
func (c *cluster) wantFault(m *machine, text string, shown bool) {
	c.t.Helper()
	c.await("the messages about "+text+" change", 10*copyEvery+time.Minute, func() bool {
		t, on := c.task(), c.listed(func(v api.VolumeCopy) bool { return strings.Contains(v.Reason, text) })
		return strings.Contains(t.Reason, text) == shown && strings.Contains(t.NotCopied, text) == shown && slices.Contains(on, m) == shown
	})
}

func TestTimelineThatCannotBeSavedIsShown(t *testing.T) {
	inCluster(t, setup{machines: 3, copies: 1}, func(c *cluster) {
		const text = "failed to record the state of the copies"
		unblock := c.primary().blockNote("orch-timeline")
		c.writeAndReplicate() // the timeline of an unchanged volume is rarely saved
		c.wantFault(c.primary(), text, true)
		c.writeAndReplicate()
		unblock()
		c.wantFault(c.primary(), text, false)
	})
}

func TestDemotionThatKeepsFailingIsShown(t *testing.T) {
	inCluster(t, setup{machines: 3, copies: 1}, func(c *cluster) {
		const text = "cannot convert the data left by the volume's tasks into a copy"
		old, to := c.primary(), c.holders()[0]
		unblock := old.blockNote("orch-follows")
		c.must(c.orch("move %s %s", task, to))
		c.awaitTaskOn(to)
		c.wantFault(old, text, true)
		unblock()
		c.wantFault(old, text, false)
		c.await("the old home has a copy", time.Minute, func() bool { return slices.Contains(c.holders(), old) })
	})
}

func TestPrunedVolumeIsNotSaidToKeepData(t *testing.T) {
	inCluster(t, setup{machines: 3}, func(c *cluster) {
		old, to := c.primary(), c.spare()
		c.must(c.orch("move %s %s", task, to))
		c.awaitTaskOn(to)
		c.must(os.Remove(filepath.Join(to.Volumes.OwnDir(volume), "orch-lineage"))) // else the old data is replaced, as superseded
		c.deleteMost()
		c.must(c.orch("move %s %s", task, old))
		c.awaitTaskOn(old)
		kept := first(c.asides())
		if !strings.HasPrefix(kept.Reason, "set aside: ") {
			c.fail("got %+v, want a volume that was set aside", kept)
		}
		c.must(old.Volumes.Prune(kept.Name))
		c.model.destroyed(func(p place) bool { return p.name == kept.Name })
		if got := first(c.asides()).Reason; !strings.HasPrefix(got, "gone: ") {
			c.fail("after the prune, the list says %q, want that the volume is gone", got)
		}
		c.must(c.follow(first(c.advice())))
		if got := c.asides(); len(got) > 0 {
			c.fail("after the advice, %+v is listed, want nothing", got)
		}
	})
}
