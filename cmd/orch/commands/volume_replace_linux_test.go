package commands_test

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// archiveOfRows returns an archive with the one file that the volumes of these tests have.
func archiveOfRows(t testing.TB, content string) *bytes.Buffer {
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	testkit.Must(t, w.WriteHeader(&tar.Header{Name: "rows", Mode: 0o600, Size: int64(len(content)), Uid: os.Getuid(), Gid: os.Getgid()}))
	_, err := io.WriteString(w, content)
	testkit.Must(t, err)
	testkit.Must(t, w.Close())
	return &archive
}

// replaceRows imports that content through n2, and allows it to replace data.
func (r *volumeRig) replaceRows(volume, content string) ([]api.VolumeCopy, error) {
	return r.Nodes[2].Agent.ImportVolume(r.T.Context(), api.VolumeImport{Name: volume, Replace: true}, archiveOfRows(r.T, content))
}

func (r *volumeRig) wantRows(node int, volume, want string) {
	r.T.Helper()
	if got := r.read(node, volume); got != want {
		r.T.Fatalf("got %.20q in %s on n%d, want %.20q", got, volume, node, want)
	}
}

// wantInTrash checks the rows in all entries that a node's trash has on the disk, listed or not.
func (r *volumeRig) wantInTrash(node int, want string) {
	r.T.Helper()
	entries, _ := filepath.Glob(filepath.Join(r.Nodes[node].Volumes.OwnDir(runtime.EngineVolume), "orch-deleted", "*"))
	var got []string
	for _, entry := range entries {
		rows, _ := os.ReadFile(filepath.Join(entry, "_data", "rows"))
		got = append(got, fmt.Sprintf("[%.20s]", rows))
	}
	if strings.Join(got, "") != want {
		r.T.Fatalf("got %s in the trash of n%d, want %q", got, node, want)
	}
}

// watchStarts returns the job and the rows of each container that starts on a node from now on.
func (r *volumeRig) watchStarts(node int) func() []string {
	starts := make(chan string, 100)
	r.Nodes[node].Volumes.Started = func(_ string, spec runtime.Spec, _ []peertest.Mount) {
		starts <- spec.Labels.Job + ":" + r.read(node, "app")
	}
	return func() (all []string) {
		for len(starts) > 0 {
			all = append(all, <-starts)
		}
		slices.Sort(all)
		return all
	}
}

func TestRestoreInPlace(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.runWithCopy()
		before := time.Now().Format(time.RFC3339)
		r.Pass(2 * time.Second)
		r.write(0, "app", "wrong")
		r.wantCopies("app", "n1")
		history := strings.Fields(r.must("volume history app -o name").Out)

		restore := "volume restore app --as app --at " + before
		r.run(restore).Want(t, exit.Refused, "already exists", "--yes")
		runOnTerminal(t, clientOf(t, r.Nodes[2]), restore, "n\n").Want(t, exit.Refused, "restarted: db", "[y/N]")
		r.wantRows(0, "app", "wrong")

		runOnTerminal(t, clientOf(t, r.Nodes[2]), restore, "y\n").Want(t, exit.Done, "Restored the snapshot", "on node n0")
		r.wantRows(0, "app", "first")
		r.wantInTrash(0, "[wrong]")
		r.wantSays("events", "volume app on n0: its data was replaced", "task.failed")
		if got := r.must("volume history app -o name").Out; !strings.Contains(got, history[len(history)-1]) {
			t.Errorf("got the snapshots\n%swant the oldest of %q among them", got, history)
		}

		// The replaced data comes back in the same way, and the copy has it as soon as the command returns.
		r.run("volume restore --as app --yes "+r.wantDeleted(1)[0]).Want(t, exit.Done)
		r.run(restore+" --yes").Want(t, exit.Done)
		r.run("volume restore --as app --yes "+r.wantDeleted(3)[2]).Want(t, exit.Done)
		r.Crash(r.Nodes[0])
		r.awaitTask("db", 1)
		r.wantRows(1, "app", "wrong")
	})
}

func TestReplacementRestartsTheTasksOfTheVolume(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.Play(func(runtime.Spec) fake.Behaviour { return fake.Behaviour{StopTakes: 5 * time.Second} })
		r.createWith(0, "app", "old")
		r.must("run --name db -v app:/data --restart no db:1")
		r.must("run --name reader -v app:/data:ro reader:1")
		r.must("run --name report -d --type batch -v app:/data:ro report:1")
		r.must("run --name idle -v app:/data:ro idle:1")
		r.must("stop idle")
		r.must("run --name other --constraint node.hostname==n0 other:1")
		starts := r.watchStarts(0)

		// A job that arrives while the others stop has to wait for the new data.
		time.AfterFunc(2*time.Second, func() { r.run("run -d --name late -v app:/data:ro late:1") })
		r.Did(r.replaceRows("app", "new"))
		r.Pass(20 * time.Second)
		if got, want := strings.Join(starts(), " "), "db:new late:new reader:new report:new"; got != want {
			t.Errorf("got the starts %q, want %q", got, want)
		}
		for _, job := range []string{"db", "reader", "report"} {
			if got := r.must("ps " + job + " --format {{.State}},{{.Restarts}},{{.Failures}}").Out; got != "running,0,0\n" {
				t.Errorf("got the state, restarts and failures %q of %s, want it running without any", got, job)
			}
		}
	})
}

func TestRefusedReplacementChangesNothing(t *testing.T) {
	errUnread := errors.New("the archive was read")
	for name, tt := range map[string]struct {
		prepare func(*volumeRig)
		archive io.Reader
		want    api.Code
	}{
		"a foreign reader": {func(r *volumeRig) {
			mount := api.NamedVolume("app", "")
			mount.ReadOnly = true
			testkit.Must(r.T, r.Nodes[0].Volumes.RunForeign(peertest.ForeignContainer{Name: "x", Mounts: []api.Volume{mount}}))
		}, iotest.ErrReader(errUnread), api.VolumeInUse},
		"another import": {func(r *volumeRig) {
			stalled, _ := io.Pipe()
			ctx, cancel := context.WithCancel(r.T.Context())
			context.AfterFunc(ctx, func() { _ = stalled.Close() })
			time.AfterFunc(5*time.Second, cancel)
			go r.Nodes[1].Agent.ImportVolume(ctx, api.VolumeImport{Name: "app", Replace: true}, stalled)
			r.Pass(time.Second)
		}, iotest.ErrReader(errUnread), api.VolumeInUse},
		"a truncated archive": {func(*volumeRig) {}, io.LimitReader(archiveOfRows(t, "new"), 1024), api.Invalid},
		"a full disk":         {func(*volumeRig) {}, archiveOfRows(t, strings.Repeat("x", 15<<20)), api.NoSpace},
	} {
		t.Run(name, func(t *testing.T) {
			withVolumes(t, func(t *testing.T, r *volumeRig) {
				if tt.want == api.NoSpace {
					r.shrinkDisk(0)
				}
				r.createWith(0, "app", "old")
				r.must("run --name db -v app:/data db:1")
				starts := r.watchStarts(0)

				tt.prepare(r)
				r.Refused(tt.want)(r.Nodes[2].Agent.ImportVolume(t.Context(), api.VolumeImport{Name: "app", Replace: true}, tt.archive))
				r.Pass(10 * time.Second)
				r.wantRows(0, "app", "old")
				r.wantInTrash(0, "")
				if got := starts(); len(got) > 0 || peertest.Runs("db", r.Nodes[0]) != 1 {
					t.Errorf("got the starts %q, want db to keep running", got)
				}
			})
		})
	}
}

func TestReplacementWithANodeDown(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.runWithCopy()
		r.Crash(r.Nodes[1])
		r.Pass(30 * time.Second)
		r.Refused(api.CopyOutdated, "has the new data", "n1")(r.replaceRows("app", "new"))
		r.wantRows(0, "app", "new")

		r.Nodes[1].Start()
		r.wantCopies("app", "n1")
		r.Crash(r.Nodes[0])
		r.Pass(30 * time.Second)
		r.Refused(api.NodeUnreachable, "n0")(r.replaceRows("app", "lost"))
		r.awaitTask("db", 1)
		r.wantRows(1, "app", "new")
	})
}

// Each call of the engine takes a second, so that the interruptions fall between all steps of the replacement.
func TestInterruptedReplacement(t *testing.T) {
	// A host's crash stops any task for good that must not restart.
	for fault, policy := range map[string]string{"kill": "no", "client": "no", "crash": "always"} {
		t.Run(fault, func(t *testing.T) {
			withVolumes(t, func(t *testing.T, r *volumeRig) {
				r.runWithCopy()
				r.must("update db --failover-after 10m --restart " + policy)
				primary := r.Nodes[0]
				outcomes := map[bool]int{}
				for after := 500 * time.Millisecond; outcomes[true] < 3; after += time.Second {
					old, imported := r.read(0, "app"), after.String()
					primary.SetEngineFaults(peertest.EngineFaults{Delay: time.Second})
					ctx, cancel := context.WithCancel(t.Context())
					go r.Nodes[2].Agent.ImportVolume(ctx, api.VolumeImport{Name: "app", Replace: true}, archiveOfRows(t, imported))
					r.Pass(after)

					switch fault {
					case "kill":
						r.Kill(primary)
					case "crash":
						r.Crash(primary)
					}
					cancel()
					primary.RepairEngine()
					if primary.Agent == nil {
						primary.Start()
					}

					r.wantCopies("app", "n1")
					r.awaitTask("db", 0)
					got := r.read(0, "app")
					if got != old && got != imported {
						t.Fatalf("after %v: got %q, want %q or %q", after, got, old, imported)
					}
					outcomes[got == imported]++
					r.wantDeleted(outcomes[true])
					r.wantVolumes("app")
				}
				if outcomes[false] == 0 {
					t.Errorf("got the new data each time, want an interruption before the swap too")
				}
			})
		})
	}
}

func TestReplacementAndMoveExcludeEachOther(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.Play(func(runtime.Spec) fake.Behaviour { return fake.Behaviour{StopTakes: 5 * time.Second} })
		r.createWith(0, "app", "old")
		r.must("run --name db -v app:/data db:1")

		time.AfterFunc(time.Second, func() { r.run("move -d db.0 n1") })
		r.Did(r.replaceRows("app", "new"))
		r.awaitTask("db", 1)
		r.wantRows(1, "app", "new")

		r.must("move -d db.0 n0")
		r.Refused(api.VolumeInUse, "being moved")(r.replaceRows("app", "newer"))
		r.awaitTask("db", 0)
		r.wantRows(0, "app", "new")
	})
}

func TestImportCreatesAVolume(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		for _, node := range r.Nodes {
			r.Did(node.Volumes.MakeVolume(t.Context(), api.NamedVolume(runtime.EngineVolume, ""), 0))
		}
		load := func(name, content string) ([]api.VolumeCopy, error) {
			return r.Nodes[2].Agent.ImportVolume(t.Context(), api.VolumeImport{Name: name}, archiveOfRows(t, content))
		}

		r.Did(load("app", "rows"))
		r.Refused(api.VolumeExists)(load("app", "other"))
		r.must("run --name db -v app:/data db:1")
		r.awaitTask("db", 2)
		r.wantRows(2, "app", "rows")
		r.wantInTrash(2, "")

		// A task that waits for its lost volume starts.
		r.Crash(r.Nodes[2])
		testkit.Must(t, r.Nodes[2].Volumes.Prune("app"))
		r.Nodes[2].Start()
		r.connect()
		r.Pass(time.Minute)
		r.Did(r.replaceRows("app", "backup"))
		r.awaitTask("db", 2)
		r.wantRows(2, "app", "backup")

		// Docker has this volume, but no task has used it yet.
		testkit.Must(t, r.Nodes[1].Volumes.WriteVolume("found", map[string]string{"rows": "mine"}))
		r.Refused(api.VolumeExists)(load("found", "other"))
		r.Did(r.replaceRows("found", "other"))
		r.wantRows(1, "found", "other")
		r.wantInTrash(1, "[mine]")
		r.wantVolumes("app found")

		// A task also starts if its volume has left the cluster with its node.
		r.must("run --name far -v found:/data far:1")
		r.Crash(r.Nodes[1])
		r.Pass(time.Minute)
		r.must("node rm n1 --yes")
		r.Did(load("found", "backup"))
		r.awaitTask("far", 2)
		r.wantRows(2, "found", "backup")
	})
}

func TestInterruptedImportLeavesNoEmptyVolume(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		node := r.Nodes[0]
		r.Did(node.Volumes.MakeVolume(t.Context(), api.NamedVolume(runtime.EngineVolume, ""), 0))
		for i := range 16 {
			name := fmt.Sprint("app", i)
			node.SetEngineFaults(peertest.EngineFaults{Delay: time.Second})
			ctx, cancel := context.WithCancel(t.Context())
			go node.Agent.ImportVolume(ctx, api.VolumeImport{Name: name}, archiveOfRows(t, "rows"))
			r.Pass(time.Duration(i)*time.Second + 500*time.Millisecond)
			r.Kill(node)
			cancel()
			node.RepairEngine()
			node.Start()
			r.Pass(30 * time.Second)

			exists := node.Volumes.DirOf(name) != ""
			isListed := slices.Contains(strings.Fields(r.names()), name)
			if exists != isListed || exists && r.read(0, name) != "rows" {
				t.Fatalf("%s: got exists %t, listed %t and %q, want no volume or a whole one", name, exists, isListed, r.read(0, name))
			}
			r.wantInTrash(0, "")
		}
		r.wantRows(0, "app15", "rows")
	})
}

func TestReplacementOfOtherKindsOfVolumes(t *testing.T) {
	withAnonymous(t, func(t *testing.T, r anonymousRig) {
		bound := api.VolumeCreation{Name: "app", Node: "n0", Options: api.NamedVolume("app", "/srv/app").Options}
		r.Did(r.Nodes[2].Agent.CreateVolume(t.Context(), bound))
		r.write(0, "app", "old")
		r.must("run --name db -v app:/data pg")
		r.must("run --name direct -v /srv/app:/data --constraint node.hostname==n0 direct:1")
		starts := r.watchStarts(0)

		r.Did(r.replaceRows("app", "new"))
		r.Pass(5 * time.Second)
		r.must("volume restore --as before " + r.wantDeleted(1)[0])
		r.wantRows(0, "before", "old")

		_, anonymous := r.mounted("db.0", "/pg/data")
		r.Did(r.replaceRows(anonymous, "imported"))
		r.Pass(5 * time.Second)
		_, mounted := r.mounted("db.0", "/pg/data")
		r.wantRows(0, mounted, "imported")
		if got, want := strings.Join(starts(), " "), "db:new db:new direct:new"; got != want {
			t.Errorf("got the starts %q, want %q", got, want)
		}
	})
}
