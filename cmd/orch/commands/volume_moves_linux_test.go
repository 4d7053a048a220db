package commands_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
)

// These tests check that a moved task continues what it last wrote, and that commands name what
// they delete or leave behind.

// runOnApp runs the job db on n0 with the volume app, whose file contains "current".
func (r *volumeRig) runOnApp() {
	r.must("volume create app --node n0")
	r.must("run --name db -v app:/data db:1")
	r.write(0, "app", "current")
}

// writeStray lets another program write to the volume app on a node, and create it if necessary.
func (r *volumeRig) writeStray(node int) {
	r.Nodes[node].Volumes.WriteVolume("app", map[string]string{"rows": "stray"})

	// The times of files are real, so they would predate everything in virtual time.
	file := filepath.Join(r.Nodes[node].Volumes.DirOf("app"), "rows")
	testkit.Must(r.T, os.Chtimes(file, time.Now(), time.Now()))
}

// wantRunsWith checks that db runs on a node, with that content in the volume app.
func (r *volumeRig) wantRunsWith(node int, want string) {
	r.T.Helper()
	r.awaitTask("db", node)
	if got := r.read(node, "app"); got != want {
		r.T.Fatalf("got %q in app on n%d, want %q", got, node, want)
	}
}

// wantStraySetAside checks that a node has saved what writeStray wrote.
func (r *volumeRig) wantStraySetAside(node int) {
	r.T.Helper()
	for _, v := range r.volumes() {
		if v.SetAside && r.read(node, v.Name) == "stray" {
			return
		}
	}
	r.T.Fatalf("got %+v, want the stray data set aside on n%d", r.volumes(), node)
}

func TestMoveSetsAsideDataOnItsTarget(t *testing.T) {
	for name, prepare := range map[string]func(*volumeRig){
		"unknown volume": (*volumeRig).runOnApp,
		"copy":           (*volumeRig).runWithCopy,
		"leftover of a move": func(r *volumeRig) {
			r.runOnApp()
			r.must("move db.0 n1", "the old volume app stays on node n0")
			r.must("move db.0 n0")
		},
		"stopped job with a second writer": func(r *volumeRig) {
			r.runOnApp()
			r.must("run --name worker -v app:/data worker:1")
			r.must("stop db")
		},
	} {
		t.Run(name, func(t *testing.T) {
			withVolumes(t, func(_ *testing.T, r *volumeRig) {
				prepare(r)
				r.Pass(time.Minute)
				r.write(0, "app", "latest")
				r.writeStray(1)

				r.must("move db.0 n1 --dry-run", "sets aside the different data that node n1 has in volume app")
				r.must("move db.0 n1", "sets aside")
				r.must("restart db")
				r.wantRunsWith(1, "latest")
				r.wantStraySetAside(1)
			})
		})
	}
}

func TestRunningTaskTakesItsDataAlong(t *testing.T) {
	peertest.Short(t)
	withAnonymous(t, func(t *testing.T, r anonymousRig) {
		r.runOnApp()
		r.writeStray(1)
		r.must("move db.0 n1")
		if got, want := r.read(1, "app"), "current"; got != want {
			t.Errorf("got %q on the target, want %q", got, want)
		}
	})
}

func TestManualFailoverSetsAsideDataOnItsTarget(t *testing.T) {
	withVolumes(t, func(_ *testing.T, r *volumeRig) {
		r.runWithCopy()
		r.writeStray(2)
		r.Crash(r.Nodes[0])
		r.Pass(30 * time.Second)

		r.must("move db.0 n2", "sets aside")
		r.wantRunsWith(2, "first")
		r.wantStraySetAside(2)
	})
}

func TestUserCanChooseTheDataOnTheTarget(t *testing.T) {
	for _, commands := range []string{"stop db; move db.0 n1; restart db", "move db.0 n1 --without-data"} {
		t.Run(commands, func(t *testing.T) {
			withVolumes(t, func(_ *testing.T, r *volumeRig) {
				r.runOnApp()
				r.writeStray(1)
				for command := range strings.SplitSeq(commands, "; ") {
					r.must(command)
				}
				r.wantRunsWith(1, "stray")
			})
		})
	}
}

func TestMoveDoesNotStopATaskForAVolumeThatMustStay(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.runOnApp()
		target := r.Nodes[1]
		target.Allow = nil
		r.Restart(target)
		r.Pass(time.Minute)
		since := r.Now()

		target.Volumes.WriteVolume("app", nil)
		r.run("move db.0 n1").Want(t, exit.Waiting, api.AllowHostMounts)
		r.must("move db.0 n0")

		r.writeStray(1)
		r.run("move db.0 n1").Want(t, exit.Refused, api.AllowHostMounts)

		r.writeStray(2)
		r.Nodes[2].Volumes.Outsiders.Store("app", "shell")
		r.run("move db.0 n2").Want(t, exit.Refused, "container shell")

		r.WantStarts(since, 0, "refused moves")
		r.wantRunsWith(0, "current")
	})
}

func TestPendingMoveDoesNotSwitchToDataThatAppearsLater(t *testing.T) {
	withVolumes(t, func(_ *testing.T, r *volumeRig) {
		r.runOnApp()
		r.must("node cordon n1")
		r.must("move -d db.0 n1")
		r.writeStray(1)
		r.must("node resume n1")
		r.Pass(2 * time.Minute)
		r.wantRunsWith(0, "current")

		r.must("move db.0 n1", "sets aside")
		r.wantRunsWith(1, "current")
	})
}

func TestCommandsNameTheSnapshotsThatTheyDelete(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.runWithCopy()
		r.must("move db.0 n1 --dry-run", "keeps the earlier snapshots of volume app")
		if got := r.must("move db.0 n2 --dry-run").Err; strings.Contains(got, "snapshots") {
			t.Errorf("got %q for a node without a copy, want no snapshots in it", got)
		}

		r.must("node drain n0", "its earlier snapshots are kept")
		r.Pass(time.Minute)
		r.must("rm db")
		r.must("volume rm app", "with its snapshots")
	})
}

func TestVolumeThatFollowsATaskKeepsItsData(t *testing.T) {
	const file = `
services:
  db: {image: pg}
  backup: {image: backup, volumes_from: [db], volumes: ['app:/backups']}
volumes: {app: {external: true}}`
	withAnonymous(t, func(t *testing.T, r anonymousRig) {
		r.must("volume create app --node n0")
		r.must("volume create other --node n1")
		r.must("node cordon n1 n2")
		r.must(composeIn(t, file) + "up -d")
		r.must("node resume n1 n2")
		r.write(0, "app", "current")
		r.writeStray(1)

		// The new mount draws db to n1, and backup would have to follow.
		r.must("update -d shop-db -v other:/other")
		r.Pass(2 * time.Minute)
		r.awaitTask("shop-backup", 0)
		if got, want := r.must("ps --no-trunc").Out, "already has a different volume named app"; !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}

		r.wantAlert(api.AlertMoveStuck, "already has a different volume named app")

		r.must("move shop-backup.0 n1")
		r.awaitTask("shop-db", 1)
		if got, want := r.read(1, "app"), "current"; got != want {
			t.Errorf("got %q in the volume after a requested move, want %q", got, want)
		}
	})
}

func TestMoveNamesTheDirectoryThatItLeaves(t *testing.T) {
	withAnonymous(t, func(_ *testing.T, r anonymousRig) {
		r.must("volume create app --node n0 -o type=none -o o=bind -o device=/srv/uploads")
		r.must("run --name db -v app:/data db:1")
		r.must("run --name backup -v /srv/uploads:/in:ro --constraint node.hostname==n0 backup")

		r.must("move db.0 n1", "/srv/uploads on node n0 will be outdated")
		r.wantAlert(api.AlertDataLeft, "/srv/uploads on node n0 is outdated")
		r.must("node drain n1", "/srv/uploads on n1 will be outdated")
	})
}

func TestUndoHintBringsUnmountedDataBack(t *testing.T) {
	const file = "\nservices: {db: {image: pg, volumes: [%s]}}\nvolumes: {data: , typo: }"
	for name, tt := range map[string]struct{ before, after, source string }{
		"renamed volume": {"'data:/pg/data'", "'typo:/pg/data'", "shop_data"},
		"removed mount":  {"'data:/pg/data'", "", "shop_data"},
		"mistyped path":  {"'data:/pg/data'", "'data:/pg/dta'", "shop_data"},
		"hidden VOLUME":  {"", "'typo:/pg/data'", "orch-shop-db-0-"},
	} {
		t.Run(name, func(t *testing.T) {
			withAnonymous(t, func(t *testing.T, r anonymousRig) {
				var mounted string
				for _, n := range r.Nodes {
					n.Volumes.Started = func(_ string, _ runtime.Spec, mounts []peertest.Mount) { mounted = mounts[0].Dir }
				}
				deploy := func(mounts string) string { return composeIn(t, fmt.Sprintf(file, mounts)) + "up -d" }
				r.must(deploy(tt.before))
				want := mounted

				got := r.must(deploy(tt.after), "To undo, restore the previous mounts", "db: "+tt.source).Err
				got += r.must(deploy(tt.after)).Err
				if strings.Contains(got, "orch rollback") {
					t.Errorf("got %q, want no advice to roll back", got)
				}

				r.must(deploy(tt.before))
				if mounted != want {
					t.Errorf("got %s mounted after following the hint, want %s", mounted, want)
				}
			})
		})
	}
}

func TestPromoteOffersNoRollbackAfterAChangedMount(t *testing.T) {
	const file = `
services:
  db: {image: db, volumes: ['%s:/d']}
  web: {image: web, environment: {V: %[1]s}, deploy: {replicas: 2}}
volumes: {data: , typo: }`
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		deploy := func(volume string) string {
			return strings.Replace(composeIn(t, fmt.Sprintf(file, volume)), "compose", "deploy", 1)
		}
		r.must(deploy("data"))
		r.must(deploy("typo") + "--canary 1")
		r.must("promote -p shop", "To undo, restore the previous mounts", "db: shop_data")
	})
}

func TestRollbackNamesTheVolumeThatItDoesNotMount(t *testing.T) {
	const file = "\nservices: {db: {image: db, volumes: ['%s:/d'], environment: {V: %[1]s}}}\nvolumes: {data: , typo: }"
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.must(composeIn(t, fmt.Sprintf(file, "data")) + "up -d")
		r.must(composeIn(t, fmt.Sprintf(file, "typo")) + "up -d")
		r.must("rollback -p shop 1", "Release 1 kept that data in shop_data")
	})
}

func TestLostPrimaryIsNotToBeCreatedByHand(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.runOnApp()
		r.must("stop db")
		testkit.Must(t, r.Nodes[0].Volumes.Prune("app"))

		r.must("run -d --name look --type global -v app:/data:ro look")
		r.Pass(10 * time.Second)
		got := r.must("ps --all --no-trunc look").Out
		if !strings.Contains(got, "do not create it") || strings.Contains(got, "docker volume create") {
			t.Errorf("got %s, want advice against creating the volume", got)
		}
	})
}

func TestMoveNamesTheOldDataThatItReplaces(t *testing.T) {
	withVolumes(t, func(_ *testing.T, r *volumeRig) {
		r.must("volume create app --node n1")
		r.must("run --name db -v app:/data db:1")
		r.writeStray(1)
		r.Pass(time.Minute)
		r.must("move db.0 n0 --without-data")
		r.write(0, "app", "current")

		r.must("move db.0 n1 --dry-run", "old data in volume app on node n1, which is set aside")
		r.must("node cordon n2")
		r.must("node drain n0", "If volume app moves to n1")
		r.wantRunsWith(1, "current")
		r.wantStraySetAside(1)
	})

	withEachAnonymous(t, func(t *testing.T, r anonymousRig) {
		r.writeAt("shop-db.0", "/pg/data")
		r.cutPower(0)
		r.Pass(time.Minute)

		got := strings.Contains(r.must("move shop-db.0 n0 --dry-run").Err, "sets aside")
		r.must("move shop-db.0 n0")
		if want := slices.ContainsFunc(r.volumes(), func(v api.VolumeCopy) bool { return v.SetAside }); got != want {
			t.Errorf("got a dry run that sets data aside: %t, want %t", got, want)
		}
	})
}
