package process_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
)

// The driver that has started a task knows nothing of the grace that its successor gives, and must not kill what is left of the task.
func TestDetachedDriverLeavesTheGraceAlone(t *testing.T) {
	dir := t.TempDir()
	old := open(t, dir)
	const script = `(trap 'sleep 0.3; touch saved; exit' TERM; echo $$ >pid; while :; do sleep 0.05; done) & wait`
	c, err := old.Start(t.Context(), spec("web", "sh", "-c", script), nil)
	testkit.Must(t, err)
	testkit.Must(t, old.Detach())
	next := open(t, dir)
	stopAfter(t, next, c.ID)
	work := filepath.Join(next.Dir(), c.ID, "work")
	pidFile(t, filepath.Join(work, "pid"))
	testkit.Must(t, next.Stop(t.Context(), c.ID, soon))
	if _, err := os.Stat(filepath.Join(work, "saved")); err != nil {
		t.Errorf("got %v, want the file that the task writes at its end", err)
	}
}
