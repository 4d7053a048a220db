package scenarios_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/releasetest"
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
	parallel(t)
	ctx, released := startReleased(t, 3, release)
	old := released.Lab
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

// TestBackupByEarlierRelease restores a file that an earlier release has written, and then replaces it as a nightly backup does.
func TestBackupByEarlierRelease(t *testing.T) {
	t.Parallel() // its subtests take turns
	for _, release := range releasetest.Since(releasetest.V04) {
		t.Run(release.Version, func(t *testing.T) {
			parallel(t)
			restoreBackupBy(t, release)
		})
	}
}

// restoreBackupBy is TestBackupByEarlierRelease for one release.
func restoreBackupBy(t *testing.T, release releasetest.Release) {
	ctx, old := startReleased(t, 1, release)
	live := old.Nodes()[0]

	weekend := sleeper("weekend", 1)
	weekend.Type = api.BatchJob
	weekend.Schedule = "0 3 * * 5,6,0"
	submit(ctx, t, live, weekend)
	must(t, live.Service().SetSecret(ctx, "password", []byte("hunter2")))
	place(ctx, t, old.Lab, live, sleeper("web", 2), patience)
	file := filepath.Join(t.TempDir(), "cluster.orch")
	backup := exec.CommandContext(ctx, release.Binary(t), "cluster", "backup", file, "--data-dir", live.DataDir)
	if out, err := backup.CombinedOutput(); err != nil {
		t.Fatalf("the backup by the old release: %v\n%s", err, out)
	}

	_, restored := startLab(t, 1, lab.Config{})
	n := restored.Nodes()[0]
	types := typist(ctx, t, restored, n)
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
	says(t, "the restored secrets", types(0, "secret", "ls").Stdout, "password")
	types(0, "restart", "web")
	says(t, "a backup of two clusters", types(4, "cluster", "backup", file, "--data-dir", live.DataDir).Stderr, ", but data directory ")

	old.upgrade(ctx, specifications(ctx, t, live), live)
	types = typist(ctx, t, old.Lab, live)
	types(0, "secret", "rm", "password")
	types(0, "rm", "web")
	says(t, "the next backup", types(0, "cluster", "backup", file, "--data-dir", live.DataDir).Stderr, "1 job, 0 secrets")
}

// actOnNamedCluster names the cluster of the servers to commands that read a data directory: on a member, on a laptop that is no node,
// and on one that has a cluster of its own.
func (f *fleet) actOnNamedCluster(t *testing.T) {
	const https = "ORCH_API=first:7070 " // HTTPS, since it is not loopback
	token := f.first.Must(t, "orch token")
	exitsWith(t, f.second, https+"orch token", 0, token)
	exitsWith(t, f.second, https+"orch cluster backup own.orch", 0, "Saved")
	exitsWith(t, f.second, "ORCH_API=127.0.0.1:7170 orch cluster backup own.orch", 7, "cannot verify that 127.0.0.1:7170 belongs")

	exitsWith(t, f.laptop, https+"orch cluster backup named.orch", 1, "ORCH_API=ssh://")
	exitsWith(t, f.laptop, "ORCH_API=ssh://root@first:2222,ssh://root@second:2222 orch cluster backup named.orch", 7)
	const lastWorks = "ORCH_API=https://first:7070,ssh://root@first:2222,ssh://admin@second "
	exitsWith(t, f.laptop, lastWorks+"orch cluster backup named.orch", 0, "Saved")
	exitsWith(t, f.laptop, https+"orch cluster restore named.orch", 2, "cannot restore on first:7070")

	f.laptop.Must(t, "orch cluster restore named.orch")
	for _, command := range []string{"orch token", "orch token --api", "orch token --ca", "orch cluster backup wrong.orch"} {
		exitsWith(t, f.laptop, https+command, 4, "cannot verify that first:7070 belongs to the cluster in data directory")
	}
	for _, command := range []string{"orch token", "orch token --api", "orch cluster backup wrong.orch"} {
		exitsWith(t, f.laptop, https+"ORCH_TOKEN="+token+" "+command, 4, ", but data directory ")
	}
	exitsWith(t, f.laptop, https+"ORCH_TOKEN="+token+" orch token --ca", 0, "BEGIN CERTIFICATE")
	exitsWith(t, f.laptop, https+"orch join second", 2, "not an address of this host")
	refusal := exitsWith(t, f.laptop, "ORCH_API=ssh://root@first orch token", 4)
	exitsWith(t, f.laptop, regexp.MustCompile(`ssh \S+ orch token`).FindString(refusal), 0, token)
	exitsWith(t, f.laptop, https+"orch token --data-dir /var/lib/orch", 0, f.laptop.Must(t, "orch token"))
	exitsWith(t, f.laptop, "ORCH_API=127.0.0.1:7070 orch cluster backup stopped.orch", 0, "stopped agent", "Saved")
	exitsWith(t, f.laptop, "ORCH_API=127.0.0.1:7170 orch cluster backup stopped.orch", 7, "cannot verify that 127.0.0.1:7170 belongs")
}

// backUpCutOff makes backups through a node that has missed a secret, with the programs of this build and of the latest release there.
func (f *fleet) backUpCutOff(t *testing.T) {
	const warning = "this node cannot reach 2 of the 3 nodes"
	through := func(node string) string { return "ORCH_API=ssh://root@" + node + " orch cluster backup nightly.orch" }
	others := f.first.Addr + "," + f.second.Addr
	f.third.Must(t, "iptables -I INPUT -s "+others+" -j DROP && iptables -I OUTPUT -d "+others+" -j DROP")
	f.third.Await(t, "orch nodes --format '{{.Status}}'", `(?s)failed.*failed`)
	f.first.Must(t, "echo hunter2 | orch secret create late -")
	if got := exitsWith(t, f.laptop, through("first"), 0, "1 secret"); strings.Contains(got, "warning") {
		t.Errorf("a backup through the majority: got %s, want no warning", got)
	}
	want := f.laptop.Must(t, "cksum nightly.orch")

	exitsWith(t, f.third, "orch cluster backup local.orch", 4, warning, "--force")
	exitsWith(t, f.third, "orch cluster backup local.orch --force", 0, warning)
	exitsWith(t, f.laptop, through("third"), 4, warning, "--force")
	exitsWith(t, f.laptop, through("third")+".new --force", 0, warning, "0 secrets")
	exitsWith(t, f.laptop, "ORCH_API=ssh://root@third,ssh://root@first orch cluster backup next.orch", 0, warning, "1 secret")
	f.third.Copy(t, releasetest.Latest.Binary(t), "/usr/local/bin/orch")
	exitsWith(t, f.laptop, through("third"), 4, warning, "secret late")
	exitsWith(t, f.laptop, "cksum nightly.orch", 0, want)
	exitsWith(t, f.laptop, through("third")+" --force", 0, warning, "0 secrets")
	exitsWith(t, f.laptop, through("first"), 0, "1 secret")
}
