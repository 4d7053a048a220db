package nodes_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/releasetest"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestBackupOfLastRelease backs up a cluster beside a running agent of the latest release, and restores it while that cluster keeps
// running. It repeats that with 0.3.0, which has no backups of its own.
func TestBackupOfLastRelease(t *testing.T) {
	t.Parallel() // its subtests take turns
	for _, release := range []releasetest.Release{releasetest.V03, releasetest.Latest} {
		t.Run(release.Version, func(t *testing.T) { backUpBeside(t, release) })
	}
}

func backUpBeside(t *testing.T, release releasetest.Release) {
	rig.Parallel(t)
	ctx, released := startReleased(t, 3, release)
	old := released.Lab
	live := old.Nodes()[1]
	_, err := live.Service().SetSecret(ctx, "password", []byte("hunter2"), api.SecretOptions{})
	must(t, err)
	rig.Place(ctx, t, old, live, released.sleeper("web", 2), rig.Patience)
	before := rig.TasksOf(ctx, t, live, "web")

	dir := t.TempDir()
	file, passphrase := filepath.Join(dir, "cluster.orch"), filepath.Join(dir, "passphrase")
	testkit.Write(t, passphrase, "\ufeffopen sesame\r\n")
	saved := rig.Typist(ctx, t, old, live)(0, "cluster", "backup", file, "--passphrase-file", passphrase, "--data-dir", live.DataDir)
	rig.Says(t, "the backup", saved.Stderr, "1 job, 1 secret")

	_, restored := rig.StartLab(t, 1, lab.Config{})
	n := restored.Nodes()[0]
	types := rig.Typist(ctx, t, restored, n)
	restore := []string{"cluster", "restore", file, "--data-dir", n.DataDir, "--passphrase-file", passphrase}
	rig.Says(t, "a restore into a used directory", types(1, restore...).Stderr, "is not empty")
	must(t, restored.Terminate(ctx, n))
	must(t, os.RemoveAll(n.DataDir))
	testkit.Write(t, passphrase, "open barley")
	rig.Says(t, "a restore with another passphrase", types(1, restore...).Stderr, "the passphrase is wrong")
	if _, err := os.Stat(n.DataDir); err == nil {
		t.Error("a restore that has failed has left a data directory")
	}
	testkit.Write(t, passphrase, "open sesame")
	types(0, restore...)
	must(t, restored.Restart(ctx, n))
	rig.Says(t, "the restored jobs", types(0, "jobs").Stdout, "web", "stopped")
	types(0, "restart", "web")

	nodes, err := live.Service().Nodes(ctx)
	must(t, err)
	after := rig.TasksOf(ctx, t, live, "web")
	if len(nodes) != 3 || len(after) != 2 || after[0].Attempt != before[0].Attempt || after[1].Attempt != before[1].Attempt {
		t.Errorf("the live cluster has %d nodes and the tasks %v, want 3 and %v", len(nodes), after, before)
	}
}

// TestBackupByEarlierRelease restores a file that an earlier release has written, and then replaces it as a nightly backup does.
func TestBackupByEarlierRelease(t *testing.T) {
	t.Parallel() // its subtests take turns
	for _, release := range releasetest.Since(releasetest.V04) {
		t.Run(release.Version, func(t *testing.T) {
			rig.Parallel(t)
			restoreBackupBy(t, release)
		})
	}
}

// restoreBackupBy is TestBackupByEarlierRelease for one release.
func restoreBackupBy(t *testing.T, release releasetest.Release) {
	ctx, old := startReleased(t, 1, release)
	live := old.Nodes()[0]

	weekend := old.sleeper("weekend", 1)
	weekend.Type = api.BatchJob
	weekend.Schedule = "0 3 * * 5,6,0"
	rig.Submit(ctx, t, live, weekend)
	_, err := live.Service().SetSecret(ctx, "password", []byte("hunter2"), api.SecretOptions{})
	must(t, err)
	rig.Place(ctx, t, old.Lab, live, old.sleeper("web", 2), rig.Patience)
	file := filepath.Join(t.TempDir(), "cluster.orch")
	backup := exec.CommandContext(ctx, release.Binary(t), "cluster", "backup", file, "--data-dir", live.DataDir)
	if out, err := backup.CombinedOutput(); err != nil {
		t.Fatalf("the backup by the old release: %v\n%s", err, out)
	}

	_, restored := rig.StartLab(t, 1, lab.Config{})
	n := restored.Nodes()[0]
	types := rig.Typist(ctx, t, restored, n)
	must(t, restored.Terminate(ctx, n))
	must(t, os.RemoveAll(n.DataDir))
	if got := types(0, "cluster", "restore", file, "--data-dir", n.DataDir).Stderr; got != "" {
		t.Errorf("the restore: got %q, want nothing left out", got)
	}
	must(t, restored.Restart(ctx, n))
	for _, name := range []string{"web", "weekend"} {
		want, err := live.Service().Job(ctx, name)
		must(t, err)
		got, err := n.Service().Job(ctx, name)
		must(t, err)
		if fields := got.Differs(want); len(fields) > 0 {
			t.Errorf("the restored job %s differs in %v, want it as it was", name, fields)
		}
	}
	rig.Says(t, "the restored secrets", types(0, "secret", "ls").Stdout, "password")
	types(0, "restart", "web")
	rig.Says(t, "a backup of two clusters", types(4, "cluster", "backup", file, "--data-dir", live.DataDir).Stderr, ", but data directory ")

	old.upgrade(ctx, specifications(ctx, t, live), live)
	types = rig.Typist(ctx, t, old.Lab, live)
	types(0, "secret", "rm", "password")
	types(0, "rm", "web")
	rig.Says(t, "the next backup", types(0, "cluster", "backup", file, "--data-dir", live.DataDir).Stderr, "1 job, 0 secrets")
}
