package scenarios_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// TestBackupOfLastRelease backs up a cluster beside a running agent of the last release, and restores it while that cluster goes on.
func TestBackupOfLastRelease(t *testing.T) {
	parallel(t)
	ctx, old, _ := startOld(t, buildRelease(t, thirdRelease))
	live := old.Nodes()[1]
	must(t, live.Service().SetSecret(ctx, "password", []byte("hunter2")))
	place(ctx, t, old, live, sleeper("web", 2), patience)
	before := tasksOf(ctx, t, live, "web")

	dir := t.TempDir()
	file, passphrase := filepath.Join(dir, "cluster.orch"), filepath.Join(dir, "passphrase")
	testkit.Write(t, passphrase, "\ufeffopen sesame\r\n")
	saved := typist(ctx, t, old, live)(0, "cluster", "backup", file, "--passphrase-file", passphrase, "--data-dir", live.DataDir)
	says(t, "the backup", saved.Stderr, "1 job, 1 secret")

	_, restored := startLab(t, 1, lab.Config{})
	n := restored.Nodes()[0]
	types := typist(ctx, t, restored, n)
	restore := []string{"cluster", "restore", file, "--data-dir", n.DataDir, "--passphrase-file", passphrase}
	says(t, "a restore into a used directory", types(1, restore...).Stderr, "is not empty")
	must(t, restored.Terminate(ctx, n))
	must(t, os.RemoveAll(n.DataDir))
	testkit.Write(t, passphrase, "open barley")
	says(t, "a restore with another passphrase", types(1, restore...).Stderr, "the passphrase is wrong")
	if _, err := os.Stat(n.DataDir); err == nil {
		t.Error("a restore that has failed has left a data directory")
	}
	testkit.Write(t, passphrase, "open sesame")
	types(0, restore...)
	must(t, restored.Restart(ctx, n))
	says(t, "the restored jobs", types(0, "jobs").Stdout, "web", "stopped")
	types(0, "restart", "web")

	nodes, err := live.Service().Nodes(ctx)
	must(t, err)
	after := tasksOf(ctx, t, live, "web")
	if len(nodes) != 3 || len(after) != 2 || after[0].Attempt != before[0].Attempt || after[1].Attempt != before[1].Attempt {
		t.Errorf("the live cluster has %d nodes and the tasks %v, want 3 and %v", len(nodes), after, before)
	}
}
