package commands_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/peertest"
)

var restoreLine = regexp.MustCompile(`on n(\d) within 24 hours: orch (volume restore \S+ --as (\S+))`)

// wantRestored runs the restore commands that a deletion has printed, and checks the file of each restored volume.
func (r *volumeRig) wantRestored(deletion clitest.Result, want string) {
	r.T.Helper()
	var files []string
	for _, match := range restoreLine.FindAllStringSubmatch(deletion.Want(r.T, exit.Done).Err, -1) {
		r.must(match[2])
		files = append(files, r.read(int(match[1][0]-'0'), match[3]))
	}
	if got := strings.Join(files, " "); got != want {
		r.T.Fatalf("got the restored files %q, want %q, after\n%s", got, want, deletion.Err)
	}
}

// wantDeleted checks the number of deleted volumes, and returns their names, newest first.
func (r *volumeRig) wantDeleted(want int) []string {
	r.T.Helper()
	got := strings.Fields(r.must("volume ls --deleted -o name").Out)
	if len(got) != want {
		r.T.Fatalf("got the deleted volumes %q, want %d", got, want)
	}
	return got
}

func (r *volumeRig) createWith(node int, volume, content string) {
	r.T.Helper()
	r.must(fmt.Sprintf("volume create %s --node n%d", volume, node))
	r.write(node, volume, content)
}

// shrinkDisk gives the volumes of a node a disk of 16 MiB. It returns a function that makes other files take so many MiB of it.
func (r *volumeRig) shrinkDisk(node int) (fill func(mebibytes int)) {
	dir := r.Nodes[node].Volumes.OwnDir("")
	testkit.Must(r.T, os.MkdirAll(dir, 0o755))
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, "size=16m"); err != nil {
		r.T.Skipf("nothing can be mounted: %v", err)
	}
	r.T.Cleanup(func() { testkit.Must(r.T, unix.Unmount(dir, unix.MNT_DETACH)) })
	return func(mebibytes int) {
		testkit.Write(r.T, filepath.Join(dir, "filler"), strings.Repeat("x", mebibytes<<20))
	}
}

func TestDeletedDataIsRestoredByThePrintedCommands(t *testing.T) {
	for _, tt := range []struct{ before, deletion, want string }{
		{"", "rm --volumes db", "first first"},
		{"rm db", "volume rm app", "first first"},
		{"", "volume rm app --node n1", "first"},
		{"", "update db --copies 0", "first"},
	} {
		t.Run(tt.deletion, func(t *testing.T) {
			withVolumes(t, func(t *testing.T, r *volumeRig) {
				r.runWithCopy()
				if tt.before != "" {
					r.must(tt.before)
				}
				r.must(tt.deletion+" --dry-run", "the copy of app on n1 could be restored for 24 hours")
				r.wantRestored(r.run(tt.deletion), tt.want)
				r.wantDeleted(1) // a copy keeps its snapshots
			})
		})
	}
}

func TestDeletedFromAnotherCheckout(t *testing.T) {
	production, checkout := composeIn(t, shopWithData), composeIn(t, shopWithData)
	origin := filepath.Dir(strings.Fields(production)[2])
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.must("node cordon n1")
		r.must("node cordon n2")
		r.must(production + "up -d")
		r.write(0, "shop_data", "orders")
		r.must(checkout+"up -d", origin+", not from this directory")
		r.must(production + "down")

		r.must(checkout+"down -v --dry-run", "could be restored", origin+", not from this directory")
		deletion := r.must(checkout+"down -v", origin+", not from this directory")
		r.wantVolumes("")
		r.Crash(r.Nodes[0])
		r.Nodes[0].Start()
		r.Settle(time.Minute, r.Nodes...)
		r.wantRestored(deletion, "orders")

		// The restored volume belongs to its project again.
		r.must(production + "up -d")
		again := r.must(production + "down -v")
		if strings.Contains(again.Err, "deployed from") {
			t.Errorf("got\n%swant no other origin", again.Err)
		}
		r.wantRestored(again, "orders")
	})
}

func TestDeletedVolumeIsNotPurgedByItsPlainName(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.createWith(0, "app", "rows")
		r.must("volume rm app")
		r.run("volume rm --purge app").Want(t, exit.NotFound, "orch volume ls --deleted")
		r.wantDeleted(1)
	})
}

func TestDeletedOnTheWrongNode(t *testing.T) {
	peertest.Short(t)
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.createWith(0, "app", "old")
		r.must("run --name db -v app:/data db:1")
		r.must("move db.0 n1")
		r.write(1, "app", "new")
		r.must("rm db")
		r.wantRestored(r.run("volume rm app --node n1"), "new")
		r.must("run --name db -v app:/data db:1")
		r.wantRunsWith(1, "new")
	})
}

func TestDeletedVolumeStaysWhileAContainerHasIt(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.createWith(0, "app", "rows")
		mounts := []api.Volume{{Type: "volume", Source: "app", Target: "/data", ReadOnly: true}}
		testkit.Must(t, r.Nodes[0].Volumes.RunForeign(peertest.ForeignContainer{Name: "reader", Mounts: mounts}))

		deletion := r.must("volume rm app")
		if got := r.read(0, "app"); got != "rows" {
			t.Errorf("got %q, want the data in place", got)
		}
		r.Nodes[0].Volumes.RemoveForeign("reader")
		r.wantRestored(deletion, "rows")
	})
}

func TestDeletedNamesAreUniqueAndOverwriteNothing(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		for _, content := range []string{"one", "two"} {
			r.createWith(0, "app", content)
			if got := r.must("volume rm app").Out; got != "app\n" {
				t.Errorf("got %q on standard output, want only the name", got)
			}
		}
		names := r.wantDeleted(2)

		r.must("volume create app --node n0")
		r.Did(r.Nodes[0].Volumes.MakeVolume(t.Context(), api.NamedVolume("foreign", ""), 0))
		for name, code := range map[string]api.Code{"app": api.VolumeExists, "foreign": api.VolumeDiffers} {
			r.Refused(code)(r.Nodes[2].Agent.CreateVolume(t.Context(), api.VolumeCreation{From: names[0], Name: name}))
			if got := r.read(0, name); got != "" {
				t.Errorf("got %q in %s, want it empty", got, name)
			}
		}
		r.Refused(api.VolumeNotFound, "already deleted")(r.Nodes[2].Agent.RemoveVolume(t.Context(), names[0], ""))

		r.write(0, "app", "three")
		r.must("volume rm --purge --dry-run app "+names[0], "would be final", "permanently")
		r.must("volume rm --purge app " + names[0])
		r.must("volume restore --as app " + r.wantDeleted(1)[0])
		if got := r.read(0, "app"); got != "one" {
			t.Errorf("got %q, want the first deletion", got)
		}
		r.wantDeleted(0)
	})
}

func TestDeletedAnonymousVolumeOfASlowNode(t *testing.T) {
	compose := composeIn(t, "\nservices: {db: {image: pg, volumes: [/cache]}}\n")
	withAnonymous(t, func(t *testing.T, r anonymousRig) {
		r.must("node cordon n2")
		r.must(compose + "up -d")
		r.writeAt("shop-db.0", "/cache")
		node := r.Nodes[r.writeAt("shop-db.0", "/pg/data")]
		node.SetEngineFaults(peertest.EngineFaults{Delay: 2500 * time.Millisecond})
		deletion := r.must(compose + "down -v")
		node.RepairEngine()
		r.wantVolumes("")
		r.wantRestored(deletion, "shop-db.0 shop-db.0")
	})
}

func TestDeletedScratchIsKeptOnlyIfItWasUsedForData(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.must("node cordon n1")
		r.must("node cordon n2")
		r.must("run --name web -v cache:/cache -v files:/files --scratch /cache --scratch /files web")
		r.must("run --name db -v files:/files db")
		r.write(0, "cache", "cached")
		r.write(0, "files", "uploads")
		r.must("rm db")
		r.wantRestored(r.must("rm --volumes web", "deleting volume cache on n0 is final"), "uploads")
		r.wantDeleted(0)
	})
}

func TestDeletedWhileTheNodeIsDownOrFails(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.createWith(0, "app", "rows")
		r.Crash(r.Nodes[0])
		r.Pass(time.Minute)
		r.must("volume rm app", "it is unknown whether volume app on n0 can be restored")
		r.must("volume ls --deleted", "unreachable nodes are unknown: n0")

		// The node dies again between the rename and the engine's removal.
		r.Nodes[0].FailNextCall("RemoveVolume")
		r.Nodes[0].Start()
		r.Within(time.Minute, "the data is renamed", func() string { return r.read(0, "app") })
		r.Crash(r.Nodes[0])
		r.Nodes[0].Start()
		r.Settle(time.Minute, r.Nodes...)

		// The first restore fails after the data has moved.
		creation := api.VolumeCreation{From: r.wantDeleted(1)[0], Name: "app"}
		r.Nodes[0].FailNextCall("LostVolumes")
		r.Refused(api.Invalid)(r.Nodes[2].Agent.CreateVolume(t.Context(), creation))
		r.must("volume restore --as app " + creation.From)
		if got := r.read(0, "app"); got != "rows" {
			t.Errorf("got %q, want the deleted data", got)
		}
	})
}

func TestDeletedDataGivesWayOnASmallDisk(t *testing.T) {
	for _, transfer := range []string{"move db.0 n1", "update db --copies 1"} {
		t.Run(transfer, func(t *testing.T) {
			withVolumes(t, func(t *testing.T, r *volumeRig) {
				fill := r.shrinkDisk(1)
				r.createWith(1, "older", strings.Repeat("o", 10<<20))
				r.must("volume rm older")
				r.createWith(1, "newer", "rows")
				deletion := r.must("volume rm newer")

				r.must("node cordon n2")
				r.createWith(0, "app", strings.Repeat("a", 8<<20))
				r.must("run --name db -v app:/data db:1")
				r.must(transfer)
				r.Pass(5 * time.Second)
				r.wantDeleted(1)
				r.wantRestored(deletion, "rows")

				// A disk that is 87% full still keeps a few bytes. One that has reached disk_low does not.
				fill(6)
				r.wantRestored(r.must("volume rm newer"), "rows")
				fill(7)
				r.must("volume rm newer --dry-run", "is final: the disk is low on space")
				r.must("volume rm newer", "is final: the disk is low on space")
				r.wantDeleted(0)
			})
		})
	}
}

func TestMoveKeepsTheOnlySnapshots(t *testing.T) {
	for _, move := range []string{"move db.0 n1", "node drain n0"} {
		t.Run(move, func(t *testing.T) {
			withVolumes(t, func(t *testing.T, r *volumeRig) {
				r.runWithCopy()
				r.must("node cordon n2")
				before := time.Now().Format(time.RFC3339)
				r.Pass(2 * time.Second)
				r.write(0, "app", "dropped")

				r.must(move, "orch volume ls --deleted")
				r.write(1, "app", "later")
				saved := r.wantDeleted(1)[0]
				r.must("volume restore " + saved + " --as earlier --at " + before)
				r.must("volume restore " + saved + " --as newest")
				if got, want := r.read(1, "earlier")+" "+r.read(1, "newest"), "first dropped"; got != want {
					t.Errorf("got %q, want %q", got, want)
				}
				if got := r.must("volume history -o name " + saved).Out; len(strings.Fields(got)) < 2 {
					t.Errorf("got the snapshots %q, want both", got)
				}
			})
		})
	}
}

// The copy on n2 reaches as far back as that on n1, but misses the snapshots of an outage.
func TestMoveKeepsTheSnapshotsThatAnotherCopyMissed(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.must("volume create app --node n0")
		r.write(0, "app", "first")
		r.must("run --name db -v app:/data --copies 2 --copy-every 10s db:1")
		r.wantCopies("app", "n1", "n2")

		r.Crash(r.Nodes[2])
		r.write(0, "app", "missed")
		r.Pass(time.Minute)
		duringOutage := time.Now().Format(time.RFC3339)
		r.Pass(2 * time.Second)
		r.write(0, "app", "dropped")
		r.Nodes[2].Start()
		r.connect()
		r.wantCopies("app", "n1", "n2")

		r.must("move db.0 n1")
		r.must("volume restore " + r.wantDeleted(1)[0] + " --as earlier --at " + duringOutage)
		if got, want := r.read(1, "earlier"), "missed"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestMoveSavesNoSnapshotsThatAnotherCopyHas(t *testing.T) {
	withVolumes(t, func(_ *testing.T, r *volumeRig) {
		r.must("volume create app --node n0")
		r.write(0, "app", "first")
		r.must("run --name db -v app:/data --copies 2 --copy-every 10s db:1")
		r.wantCopies("app", "n1", "n2")
		r.write(0, "app", "second")
		r.wantCopies("app", "n1", "n2")

		r.must("move db.0 n1")
		r.wantRunsWith(1, "second")
		r.wantDeleted(0)
	})
}

func TestDeletedPrimaryReturnsToItsCopies(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.runWithCopy()
		r.must("rm db")
		r.write(0, "app", "last")
		deletion := r.must("volume rm app --node n0", "--as app\n")
		r.run("run --name db -v app:/data --copies 1 --copy-every 10s --failover-after 1m db:1").
			Want(t, exit.Waiting, "only copies", "orch volume ls --deleted")

		r.wantRestored(deletion, "last")
		r.wantRunsWith(0, "last")
		r.wantCopies("app", "n1")
		if got := r.volumes(); len(got) != 2 {
			t.Errorf("got %+v, want nothing set aside", got)
		}

		r.Crash(r.Nodes[0])
		r.wantRunsWith(1, "last")
	})
}

func TestDeletedCopyThatWasSetAsideIsNamed(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.runWithCopy()

		// The restarted primary cannot update the copy, so it does not know what the copy has.
		r.writeStray(1)
		r.Restart(r.Nodes[0])
		r.Pass(20 * time.Second)
		plans, err := r.Nodes[2].Agent.PlanVolumeDeletion(t.Context(), "app")
		testkit.Must(t, err)
		r.wantRestored(r.must("update db --copies 0", "orch volume ls --deleted"), "")
		r.Pass(30 * time.Second)

		// A client of the API may have taken the name from the prediction.
		refusal := r.run("volume restore --as old "+plans[1].Name).Want(t, exit.NotFound, "set aside")
		for _, volume := range r.volumes() {
			if volume.SetAside && r.read(1, volume.Name) == "first" && strings.Contains(refusal.Err, volume.Name) {
				return
			}
		}
		t.Errorf("got %q, want the volume with the copy's file among %+v", refusal.Err, r.volumes())
	})
}

func TestDeletedDataThatOutlastsAPurgeIsNamed(t *testing.T) {
	withVolumes(t, func(_ *testing.T, r *volumeRig) {
		r.runWithCopy()
		r.write(0, "app", "second")
		r.must("move db.0 n1", "if any")
		r.must("rm db")

		purgeSnapshots := "volume rm --purge " + r.wantDeleted(1)[0]
		r.must("volume rm --purge app --dry-run", purgeSnapshots)
		r.must("volume rm --purge app", purgeSnapshots)
		r.must(purgeSnapshots)
		r.wantDeleted(0)
	})
}
