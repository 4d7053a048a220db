package year

import (
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// scripted plays a script that changes files or containers behind the back of the ledger, which therefore hears of no mount. Each
// container writes one file. Those of the image "fetch" fail while *fails is true.
func scripted(t *testing.T, machines int, script func(y *year, fails *atomic.Bool)) {
	inYear(t, setup{machines: machines}, func(y *year) {
		var fails atomic.Bool
		y.nodes.Play(func(spec runtime.Spec) fake.Behaviour {
			b := behaviour(spec)
			if spec.Image == "fetch" && fails.Load() {
				b.ExitCode = 1
			}
			return b
		})
		for _, m := range y.machines {
			tellLedger := m.Volumes.Started
			m.Volumes.Started = func(id string, spec runtime.Spec, mounts []peertest.Mount) {
				tellLedger(id, spec, nil)
				for _, mount := range mounts {
					y.must(os.WriteFile(filepath.Join(mount.Dir, spec.Labels.Job), nil, 0o600))
				}
			}
		}
		script(y, &fails)
	})
}

// takeEmpty has the stopped job db lose its volume va, and get an empty one on m1 to be filled.
func (y *year) takeEmpty() {
	y.play(`
		orch run --name db -v va:/va db:1
		orch stop db
		prune m1 va`)
	y.do("orch volume create va --node m1").want(0, "created empty")
}

// wantHeld ends the year unless db waits for that reason, with an alert.
func (y *year) wantHeld(why string) {
	y.do("wait 20s")
	y.wantEventually("orch ps --no-trunc db", 0, why)
	y.wantAlert(api.AlertTaskUnserved, "db.0")
	if got := y.named("m1").running("db"); len(got) > 0 {
		y.report(checkScript, "got %d containers of db, want none", len(got))
	}
}

func TestGateHoldsATaskUntilItsVolumeIsFilled(t *testing.T) {
	scripted(t, 1, func(y *year, _ *atomic.Bool) {
		y.takeEmpty()
		y.must(os.Mkdir(filepath.Join(y.named("m1").Volumes.DirOf("va"), "base"), 0o755))
		y.do("orch move db.0 m1").want(0)
		y.do("orch restart db -d")
		y.wantHeld("had data but is now empty")
		y.do("orch run --name fetch --type batch -v va:/va -d fetch sleep 60")
		y.wantHeld("waiting for job fetch to fill")
		y.wantAlert(api.AlertTaskUnserved, "job fetch")
		y.wantOn("db", y.named("m1"))
	})
}

func TestGateHoldsATaskAfterAFailedFill(t *testing.T) {
	const fetch = "orch run --rm -v va:/va fetch sleep 1"
	for name, tt := range map[string]struct{ fails, mends string }{
		"the same command": {fetch, fetch},
		"a user's word":    {fetch, "orch move db.0 m1 --without-data"},
		"the same name": {
			"orch run --name f --type batch --restart no -v va:/va fetch sleep 2\norch rm f",
			"orch run --rm --name f -v va:/va fetch sleep 1",
		},
	} {
		t.Run(name, func(t *testing.T) {
			scripted(t, 1, func(y *year, fails *atomic.Bool) {
				y.takeEmpty()
				fails.Store(true)
				y.play(tt.fails)
				y.do("orch run --name other --type batch -v va:/va other:1 sleep 1").want(0)
				y.do("orch run --name later -v va:/va --timeout 5s later:1").want(5, "before it finished filling")
				y.do("orch restart db -d")
				y.wantHeld("before it finished filling")
				y.do("orch move db.0 m1").want(4, "before it finished filling")
				y.do("wait 5m") // the pause between auctions must not have grown
				fails.Store(false)
				y.do("%s", tt.mends).want(0)
				y.wantOn("db", y.named("m1"))
			})
		})
	}
}

func TestVolumeCopiedByHandMovesOn(t *testing.T) {
	scripted(t, 3, func(y *year, _ *atomic.Bool) {
		y.play(`
			orch volume create va --node m1
			orch run --name a -v va:/va a:1
			orch stop a`)
		by := y.named("m2").Volumes
		_, err := by.MakeVolume(y.t.Context(), api.NamedVolume("va", ""), 0)
		y.must(err)
		y.must(os.WriteFile(filepath.Join(by.DirOf("va"), "by hand"), nil, 0o600))
		y.do("orch move a.0 m2").want(0, "uses the existing data there")
		y.do("orch move a.0 m3").want(0, "copies its data")
		y.do("orch restart a").want(0)
		_, err = os.Stat(filepath.Join(y.named("m3").Volumes.DirOf("va"), "by hand"))
		y.must(err)
	})
}

func TestContainerOnACopyIsNamed(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		to := y.runCopied(y.named("m1"))
		to.Volumes.Outsiders.Store("va", "shell")
		y.wantAlert(api.AlertCopyBlocked, "container shell on node "+to.Name)
		y.do("crash m1")
		y.wantAlert(api.AlertTaskUnserved, "failover is blocked until that node can run the task: container shell")
		y.wantEventually("orch ps --no-trunc", 0, "cannot run the task (container shell")
		to.Volumes.Outsiders.Clear()
		y.wantOn("a", to)
		y.wantNoAlert(api.AlertCopyBlocked)
	})
}

func TestNoMoveIsAdvisedToANodeThatWouldRefuse(t *testing.T) {
	inYear(t, setup{machines: 2}, func(y *year) {
		y.do("orch volume create va --node m2")
		y.do("orch run --name a -v va:/va --copies 1 %s -p 5003:80 a:1", soon).want(0)
		y.do("orch run --name b -p 5003:80 b:1").want(0)
		y.wantCopies("va", 1)
		y.do("crash m2")
		y.do("wait 90s")
		y.wantEventually("orch ps --no-trunc a", 0, "cannot run the task (b.0 is using port 5003 on that node)")
		y.do("orch rm b")
		y.wantEventually("orch ps --no-trunc a", 0, "orch move a.0 m1")
	})
}

func TestStuckVolumeHasAnAlert(t *testing.T) {
	inYear(t, setup{machines: 2}, func(y *year) {
		y.do("orch run --name a -v va:/va --constraint node.hostname==m2 a:1")
		y.do("orch stop a")
		for _, steps := range [][2]string{{"orch move a.0 m1 -d", "orch move a.0 m2"}, {"orch node drain m2", "orch node resume m2"}} {
			y.play(steps[0])
			y.wantAlert(api.AlertMoveStuck, "volume va, used by job a, cannot move off node m2")
			y.play(steps[1])
			y.wantNoAlert(api.AlertMoveStuck)
		}
	})
}

func TestDataOfAReplacementAreNamed(t *testing.T) {
	scripted(t, 3, func(y *year, _ *atomic.Bool) {
		y.play(`
			orch node cordon m1 m2
			orch run --name redis redis
			orch node resume m2
			isolate m3`)
		y.wantOn("redis", y.named("m2"))
		y.do("boot m3")
		y.wantAlert(api.AlertDataLeft, "data on node m3. The other instance's writes to /data on node m2 are in volume orch-redis-")
		y.do("orch status --dismiss")
		y.wantNow("orch status", 6, "ran twice")
		y.do("orch status --dismiss redis")
		y.wantNoAlert(api.AlertDataLeft)
	})
}

// Both instances have the same epoch, so neither is a replacement. The alert must outlast a move of the task.
func TestFirstStartOnBothSidesOfAPartition(t *testing.T) {
	scripted(t, 2, func(y *year, _ *atomic.Bool) {
		y.play(`
			orch node cordon m1 m2
			orch run -d --name redis redis
			cut m1 m2
			wait 30s
			m1: orch node resume m1
			m2: orch node resume m2`)
		y.wantOn("redis", y.named("m1"))
		y.wantOn("redis", y.named("m2"))
		y.do("mend")
		y.wantAlert(api.AlertDataLeft, "redis.0 ran twice")

		loser := y.those(func(m *machine) bool { return len(m.running("redis")) == 0 })[0]
		y.do("orch move redis.0 %s", loser).want(0)
		y.do("wait 70s")
		y.wantNow("orch status", 6, "writes to /data on node "+loser.Name+" are in volume orch-redis-")
	})
}

func TestOddFilesArriveAsTheyAre(t *testing.T) {
	scripted(t, 2, func(y *year, _ *atomic.Bool) {
		y.do("orch volume create va --node m1")
		y.do("orch run --name a -v va:/va a:1")
		on := func(machine, name string) string { return filepath.Join(y.named(machine).Volumes.DirOf("va"), name) }
		stat := func(machine, name string) fs.FileInfo {
			info, err := os.Lstat(on(machine, name))
			y.must(err)
			return info
		}
		y.must(os.WriteFile(on("m1", "far"), nil, 0o600))
		y.must(unix.UtimesNano(on("m1", "far"), []unix.Timespec{{}, {Sec: 9_999_999_999}}))
		y.must(os.Symlink("far", on("m1", "one")))
		y.must(os.Link(on("m1", "one"), on("m1", "two")))
		want := stat("m1", "far").ModTime()
		for _, to := range []string{"m2", "m1", "m2"} { // without a copy, to a copy, and to a home that has become one
			y.do("orch move a.0 %s", to).want(0)
			got, linked := stat(to, "far").ModTime(), os.SameFile(stat(to, "one"), stat(to, "two"))
			if !got.Equal(want) || !linked {
				y.report(checkScript, "on %s: got the time %s and one link: %t, want %s and true", to, got, linked, want)
			}
			y.do("orch update a --copies 1 --copy-every 10s")
			y.wantCopies("va", 1)
		}
	})
}

func TestImmutableFileOnAFormerHomeHasAnAlert(t *testing.T) {
	const immutable = 0x10 // FS_IMMUTABLE_FL
	scripted(t, 2, func(y *year, _ *atomic.Bool) {
		y.runCopied(y.named("m1"))
		f, err := os.Create(filepath.Join(y.named("m1").Volumes.DirOf("va"), "fixed"))
		y.must(err)
		defer f.Close()
		chattr := func(flags int) error { return unix.IoctlSetPointerInt(int(f.Fd()), unix.FS_IOC_SETFLAGS, flags) }
		if err := chattr(immutable); err != nil {
			y.t.Skipf("chattr +i needs root, and a file system that has it: %v", err)
		}
		defer func() { y.must(chattr(0)) }()
		y.do("orch move a.0 m2").want(0)
		y.wantAlert(api.AlertCopyBlocked, "va on node m1 is no longer the primary but cannot be converted to a copy")
		y.wantEventually("orch volume ls --no-trunc -f job=a", 0, "fixed")
		y.must(chattr(0))
		y.wantCopies("va", 1)
		y.wantNoAlert(api.AlertCopyBlocked)
	})
}
