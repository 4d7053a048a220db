package commands_test

// This file tests the cases in which users could take the wrong data for the deleted data, or lose more than they expect.

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/commands"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/runtime"
)

// runAndAnswer runs a command whose standard input is a terminal, on which a user types an answer.
func (r *volumeRig) runAndAnswer(line, answer string) clitest.Result {
	var out, errs strings.Builder
	env := console.NewEnv(nil)
	env.Stdin = strings.NewReader(answer + "\n")
	env.Stdout = &out
	env.Stderr = &errs
	env.NoCompletion = true
	env.IsTerminal = func(stream any) bool { return stream != env.Stdout }
	env.Connect = func(endpoints []string, token string) (console.Client, error) {
		return rest.NewClientWithDialers(endpoints, token, map[string]rest.DialFunc{endpoints[0]: r.Nodes[2].Agent.ServeAPI()})
	}

	code := commands.Execute(r.T.Context(), env, strings.Fields(line))
	r.Pass(2 * time.Second)
	return clitest.Result{Line: line, Code: code, Out: out.String(), Err: errs.String()}
}

// mountAt mounts an empty file system. It returns a function that unmounts it.
func (r *volumeRig) mountAt(dir string) (unmount func()) {
	testkit.Must(r.T, os.MkdirAll(dir, 0o755))
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, "size=1m"); err != nil {
		r.T.Skipf("nothing can be mounted: %v", err)
	}
	r.T.Cleanup(func() { _ = unix.Unmount(dir, unix.MNT_DETACH) }) // it fails if the test has unmounted it
	return func() { testkit.Must(r.T, unix.Unmount(dir, unix.MNT_DETACH)) }
}

// useOnlyFirstNode makes all tasks run on n0.
func (r *volumeRig) useOnlyFirstNode() {
	r.must("node cordon n1")
	r.must("node cordon n2")
}

func TestUndoOfSmallDataOutlastsALoopOfLargeDeletions(t *testing.T) {
	withVolumes(t, func(_ *testing.T, r *volumeRig) {
		r.shrinkDisk(0)(6)
		r.createWith(0, "app", "rows")
		small := r.must("volume rm app")

		// The last volume is deleted while the disk is low, before the node has purged anything for it.
		var large clitest.Result
		for range 4 {
			r.createWith(0, "ci", strings.Repeat("c", 2<<20))
			large = r.must("volume rm ci")
		}
		r.Pass(time.Minute)

		r.wantDeleted(4)
		r.wantRestored(small, "rows")
		r.wantRestored(large, strings.Repeat("c", 2<<20))
	})
}

func TestPurgeAsksIfDeletedDataHasTheSameName(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.createWith(0, "app", "unique")
		r.runAndAnswer("volume rm --purge app", "").Want(t, exit.Done)
		r.createWith(0, "app", "old")
		r.must("volume rm app")
		deleted := r.wantDeleted(1)[0]

		r.createWith(0, "app", "live")
		r.runAndAnswer("volume rm --purge app", "").Want(t, exit.Refused, "[y/N]", "orch volume rm --purge "+deleted)
		if got, want := r.read(0, "app"), "live"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		r.runAndAnswer("volume rm --purge app", "y").Want(t, exit.Done)

		r.createWith(0, "app", "live")
		r.runAndAnswer("volume rm --purge --yes app", "").Want(t, exit.Done)
		r.createWith(0, "app", "live")
		r.must("volume rm --purge app")
		r.wantVolumes("")

		r.runAndAnswer("volume rm --purge "+deleted, "").Want(t, exit.Done)
		r.wantDeleted(0)
	})
}

func TestUndoNamesTheCopiesThatItDrops(t *testing.T) {
	compose := composeIn(t, shopWithData)
	withVolumes(t, func(_ *testing.T, r *volumeRig) {
		r.useOnlyFirstNode()
		r.must(compose + "up -d")
		r.write(0, "shop_data", "orders")
		r.must("node resume n1")
		r.must("update shop-db --copies 1")
		r.wantCopies("shop_data", "n1")

		deletion := r.must(compose + "down -v")
		r.must(restoreLine.FindStringSubmatch(deletion.Err)[2], "orch update shop-db --copies 1")
	})
}

func TestUndoAfterANewDeploy(t *testing.T) {
	compose := composeIn(t, shopWithData)
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.useOnlyFirstNode()
		r.must(compose + "up -d")
		r.write(0, "shop_data", "orders")
		first := r.must(compose + "down -v")
		name := r.wantDeleted(1)[0]

		r.must(compose+"up -d", "Volume shop_data is new", name)
		r.write(0, "shop_data", "empty")
		r.run(restoreLine.FindStringSubmatch(first.Err)[2]).Want(t, exit.Refused, "already exists", "--yes", "under another name")
		r.run("volume restore shop_data --as old").Want(t, exit.NotFound, "orch volume ls --deleted")
		r.must(compose+"down -v", "an earlier volume named shop_data is also kept, as "+name)

		r.createWith(0, "other", "rows")
		r.must("volume rm other")
		r.wantSays("volume ls --deleted -f project=shop", name, "other")
		all, err := r.Nodes[2].Agent.DeletedVolumes(t.Context())
		testkit.Must(t, err)
		if newer, older := all.Volumes[1].CreatedAt, all.Volumes[2].CreatedAt; older.IsZero() || !newer.After(older) {
			t.Errorf("got the creation times %v and %v, want the newer one first", newer, older)
		}

		r.wantRestored(first, "orders")
	})
}

func TestUndoOfAnAnonymousVolumeSaysWhereToMountIt(t *testing.T) {
	compose := composeIn(t, "\nservices: {db: {image: pg}}")
	withAnonymous(t, func(t *testing.T, r anonymousRig) {
		r.must(compose + "up -d")
		r.writeAt("shop-db.0", "/pg/data")
		restore := restoreLine.FindStringSubmatch(r.must(compose + "down -v").Err)
		restored := restore[3]
		r.must(restore[2], restored+" at /pg/data")

		deploy := r.must(compose+"up -d", "name: "+restored)
		if _, empty := r.mounted("shop-db.0", "/pg/data"); strings.Contains(deploy.Err, empty) {
			t.Errorf("got\n%swant no advice to keep %s", deploy.Err, empty)
		}

		const withRestored = "\nservices: {db: {image: pg, volumes: ['data:/pg/data']}}\nvolumes: {data: {name: %s}}"
		r.must(composeIn(t, fmt.Sprintf(withRestored, restored)) + "up -d")
		if got, want := r.read(int(restore[1][0]-'0'), restored), "shop-db.0"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestUndoOfFewerCopiesNamesOnlyTheDeletedCopy(t *testing.T) {
	withVolumes(t, func(_ *testing.T, r *volumeRig) {
		r.createWith(0, "app", "first")
		r.must("run --name db -v app:/data --copies 2 --copy-every 10s db:1")
		r.wantCopies("app", "n1", "n2")
		r.wantRestored(r.run("update db --copies 1"), "first")
	})
}

func TestUndoOfAVolumeThatIsALink(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.must("volume create app --node n0")
		dir, target := r.Nodes[0].Volumes.DirOf("app"), t.TempDir()
		testkit.Must(t, os.Remove(dir))
		testkit.Must(t, os.Symlink(target, dir))
		r.write(0, "app", "rows")

		r.wantRestored(r.must("volume rm app", "Only the link is deleted"), "rows")
		r.must("volume rm --purge app", "Only the link is deleted")
		if got, want := clitest.ReadAll(filepath.Join(target, "rows")), "rows"; got != want {
			t.Errorf("got %q at the link's target, want %q", got, want)
		}
	})
}

func TestUndoOfALinkWaitsForItsTarget(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.must("volume create app --node n0")
		dir, target := r.Nodes[0].Volumes.DirOf("app"), t.TempDir()
		testkit.Must(t, os.Remove(dir))
		testkit.Must(t, os.Symlink(target, dir))
		r.write(0, "app", "rows")
		removed := r.must("volume rm app")

		testkit.Must(t, os.Rename(target, target+".away"))
		r.run("volume restore --as app "+r.wantDeleted(1)[0]).Want(t, exit.Usage, "its target is missing", target)
		testkit.Must(t, os.Rename(target+".away", target))
		r.wantRestored(removed, "rows")
	})
}

func TestRemovalOfALinkIntoTheVolumeIsFinal(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.createWith(0, "app", "rows")
		dir := r.Nodes[0].Volumes.DirOf("app")
		testkit.Must(t, os.Rename(dir, dir+".v2"))
		testkit.Must(t, os.Symlink(dir+".v2", dir))

		if got := r.must("volume rm --dry-run app", "final").Err; strings.Contains(got, "Only the link") {
			t.Errorf("got\n%swant no promise to keep the files", got)
		}
	})
}

func TestRemovalOfAMountPointPromisesNoUndo(t *testing.T) {
	withAnonymous(t, func(_ *testing.T, r anonymousRig) {
		r.must("volume create app --node n0")
		dir := r.Nodes[0].Volumes.DirOf("app")
		unmount := r.mountAt(dir)
		r.write(0, "app", "rows")

		r.wantRestored(r.must("volume rm app", "is not deleted while a file system is mounted at "+dir), "")
		r.wantAlert(api.AlertDeleteFailed, dir)

		unmount()
		r.Pass(2 * time.Minute)
		r.wantSays("status -o json", "", string(api.AlertDeleteFailed))
	})
}

func TestFailedPurgeRaisesAnAlert(t *testing.T) {
	withAnonymous(t, func(t *testing.T, r anonymousRig) {
		r.createWith(0, "app", "rows")
		r.must("volume rm app")
		name := r.wantDeleted(1)[0]
		dirs, err := filepath.Glob(filepath.Join(r.Nodes[0].Volumes.OwnDir(runtime.EngineVolume), "orch-deleted", name+"*"))
		testkit.Must(t, err)
		r.mountAt(filepath.Join(dirs[0], "disk"))
		moved := filepath.Join(dirs[0]+".erasing", "disk")

		r.run("volume rm --purge "+name).Want(t, exit.Refused, "cannot purge")
		defer func() { _ = unix.Unmount(moved, unix.MNT_DETACH) }() // it fails if the test has unmounted it
		r.wantAlert(api.AlertDeleteFailed, name)

		testkit.Must(t, unix.Unmount(moved, unix.MNT_DETACH))
		r.Pass(time.Minute)
		r.wantSays("status -o json", "", string(api.AlertDeleteFailed))
	})
}

func TestMoveWaitsForTheSnapshotsThatItHasPromised(t *testing.T) {
	withAnonymous(t, func(t *testing.T, r anonymousRig) {
		r.runWithCopy()
		r.write(0, "app", "second")
		r.wantCopies("app", "n1")

		// A file is in the way of the duplicate.
		testkit.Must(t, os.MkdirAll(r.Nodes[1].Volumes.OwnDir(runtime.EngineVolume), 0o755))
		testkit.Write(t, filepath.Join(r.Nodes[1].Volumes.OwnDir(runtime.EngineVolume), "orch-deleted"), "")
		r.must("move db.0 n1 -d", "orch volume ls --deleted")
		r.wantAlert(api.AlertMoveStuck, "cannot save the snapshots of volume app")
		r.wantRunsWith(0, "second")

		r.must("move db.0 n1", "deletes all snapshots of volume app")
		r.wantRunsWith(1, "second")
	})
}

func TestBorrowedAnonymousVolumeIsRefusedAtOnce(t *testing.T) {
	compose := composeIn(t, "\nservices: {db: {image: pg}, backup: {image: backup, volumes_from: [db]}}")
	withAnonymous(t, func(t *testing.T, r anonymousRig) {
		r.must(compose + "up -d")
		node := r.writeAt("shop-db.0", "/pg/data")
		_, volume := r.mounted("shop-db.0", "/pg/data")
		r.must("rm shop-db")

		began := time.Now()
		r.run("volume rm "+volume).Want(t, exit.Refused, "is used by shop-backup")
		r.Refused(api.VolumeInUse)(r.Nodes[2].Agent.RemoveVolume(t.Context(), volume, ""))
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("got the refusals after %v, want them at once", took)
		}
		if got, want := r.read(node, volume), "shop-db.0"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
