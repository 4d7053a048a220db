package commands_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// An anonymousRig is a volumeRig in which the image pg has the VOLUME /pg/data, and the command "true" exits at once.
type anonymousRig struct {
	*volumeRig
}

func withAnonymous(t *testing.T, test func(*testing.T, anonymousRig)) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.Play(func(spec runtime.Spec) (b fake.Behaviour) {
			if strings.HasPrefix(spec.Image, "pg") {
				b.AnonymousPaths = []string{"/pg/data"}
			}
			b.Ends = slices.Equal(spec.Command, []string{"true"})
			return b
		})
		test(t, anonymousRig{r})
	})
}

// mounted asks the engines on which node the last container of a task ran, and which volume it had at path.
func (r anonymousRig) mounted(task, path string) (node int, volume string) {
	r.T.Helper()

	var last runtime.Container
	for i, n := range r.Nodes {
		all, err := n.Volumes.Driver.List(r.T.Context())
		testkit.Must(r.T, err)
		for _, c := range all {
			if fmt.Sprint(c.Labels.Job, ".", c.Labels.Slot) == task && !c.StartedAt.Before(last.StartedAt) {
				node, last = i, c
			}
		}
	}

	at := slices.IndexFunc(last.Anonymous, func(m runtime.AnonymousMount) bool { return m.Path == path })
	if at < 0 {
		r.T.Fatalf("got the volumes %+v in %s, want one at %s", last.Anonymous, task, path)
	}
	return node, last.Anonymous[at].Volume
}

// writeAt writes the name of a task into its volume at path, and returns the task's node.
func (r anonymousRig) writeAt(task, path string) int {
	r.T.Helper()
	node, volume := r.mounted(task, path)
	r.write(node, volume, task)
	return node
}

// wantAt checks what a task sees at path, and returns its node.
func (r anonymousRig) wantAt(task, path, want string) int {
	r.T.Helper()
	node, volume := r.mounted(task, path)
	if got := r.read(node, volume); got != want {
		r.T.Fatalf("got %q at %s of %s, in the volume %s on n%d, want %q", got, path, task, volume, node, want)
	}
	return node
}

// after returns the name of the node that follows the one with that index.
func (r anonymousRig) after(node int) string { return r.Nodes[(node+1)%len(r.Nodes)].Name }

func TestAnonymousVolumesOutlastUpdates(t *testing.T) {
	const file = "\nservices: {db: {image: db, volumes: [/d], scale: %d, environment: {V: %q}, deploy: {update_config: {order: start-first}}}}"
	for _, replicas := range []int{1, 4} {
		t.Run(fmt.Sprint(replicas), func(t *testing.T) {
			withAnonymous(t, func(t *testing.T, r anonymousRig) {
				r.must(composeIn(t, fmt.Sprintf(file, replicas, "first")) + "up -d")
				for i := range replicas {
					r.writeAt(fmt.Sprint("shop-db.", i), "/d")
				}

				for _, version := range []string{"a", "b", "c"} {
					since := r.Now()
					r.must(composeIn(t, fmt.Sprintf(file, replicas, version)) + "up -d")
					if fewest, _, _ := r.Extremes("shop-db", since); fewest < replicas {
						t.Errorf("got %d running tasks during an update, want %d", fewest, replicas)
					}
					for i := range replicas {
						task := fmt.Sprint("shop-db.", i)
						r.wantAt(task, "/d", task)
					}
				}
			})
		})
	}
}

func TestAnonymousVolumesMoveWithTheirTask(t *testing.T) {
	for name, tt := range map[string]struct{ service, path string }{
		"an anonymous volume":           {"{image: db, volumes: [/d]}", "/d"},
		"a VOLUME":                      {"{image: pg}", "/pg/data"},
		"a VOLUME below a named volume": {"{image: pg, volumes: ['data:/pg']}", "/pg/data"},
		"both at one path":              {"{image: pg, volumes: [/pg/data]}", "/pg/data"},
	} {
		t.Run(name, func(t *testing.T) {
			compose := composeIn(t, "\nvolumes: {data: }\nservices: {db: "+tt.service+"}")
			withAnonymous(t, func(t *testing.T, r anonymousRig) {
				r.must(compose + "up -d")
				node := r.writeAt("shop-db.0", tt.path)

				// The last move returns to a node that has older data.
				for i := range 3 {
					from, volume := r.mounted("shop-db.0", tt.path)
					r.write(from, volume, fmt.Sprint("move ", i))
					to := r.after(node)
					r.must("move shop-db.0 " + to)
					node = r.wantAt("shop-db.0", tt.path, fmt.Sprint("move ", i))
					if got := r.Nodes[node].Name; got != to {
						t.Fatalf("got the task on %s, want it on %s", got, to)
					}
				}

				r.must("node drain " + r.Nodes[node].Name)
				r.must("wait shop-db")
				if got := r.wantAt("shop-db.0", tt.path, "move 2"); got == node {
					t.Errorf("got the task on the drained node n%d, want it elsewhere", got)
				}
				r.must("status")
			})
		})
	}
}

func TestAnonymousVolumeFollowsAMovedDirectory(t *testing.T) {
	dir := t.TempDir()
	withAnonymous(t, func(_ *testing.T, r anonymousRig) {
		r.must("run --name db -v " + dir + ":/s --constraint node.hostname==n0 pg")
		r.writeAt("db.0", "/pg/data")

		r.must("move db.0 n1")
		r.awaitTask("db", 1)
		r.wantAt("db.0", "/pg/data", "db.0")
	})
}

func TestRollbackNamesTheVolumeOfARemovedService(t *testing.T) {
	withAnonymous(t, func(t *testing.T, r anonymousRig) {
		r.must(composeIn(t, "\nservices: {db: {image: pg}, web: {image: web}}") + "up -d")
		_, volume := r.mounted("shop-db.0", "/pg/data")

		r.must(composeIn(t, "\nservices: {web: {image: web}}") + "up -d --remove-orphans")
		r.must("rollback -p shop", "db starts with a new volume at /pg/data", volume)
	})
}

func TestDrainTakesTheVolumeOfAStoppedTask(t *testing.T) {
	withAnonymous(t, func(t *testing.T, r anonymousRig) {
		r.must("run --name db pg")
		node := r.writeAt("db.0", "/pg/data")
		r.must("stop db")

		r.must("node drain " + r.Nodes[node].Name)
		r.must("restart db")
		if got := r.wantAt("db.0", "/pg/data", "db.0"); got == node {
			t.Errorf("got the task on the drained node n%d, want it elsewhere", got)
		}
	})
}

func TestDrainWarnsOfAnonymousVolumesThatCannotMove(t *testing.T) {
	withAnonymous(t, func(t *testing.T, r anonymousRig) {
		r.must("run --name db --autoscale max=2,cpu=1 pg") // a single task would stay with its data
		node := r.writeAt("db.0", "/pg/data")
		_, volume := r.mounted("db.0", "/pg/data")
		r.Nodes[node].Volumes.Outsiders.Store(volume, "debugger")

		r.must("node drain "+r.Nodes[node].Name, "warning: the anonymous volumes of task db.0 (/pg/data) stay on node "+r.Nodes[node].Name)
		r.must("wait db")
		r.wantAt("db.0", "/pg/data", "")
		if got := r.read(node, volume); got != "db.0" {
			t.Errorf("got %q in the volume that was left, want db.0", got)
		}
		r.wantAlert(api.AlertDataLeft, "/pg/data")
	})
}

func TestTaskWithAnAnonymousVolumeHealsElsewhere(t *testing.T) {
	withAnonymous(t, func(t *testing.T, r anonymousRig) {
		r.must("node cordon n2")
		r.must(composeIn(t, "\nservices: {web: {"+mayScale+"image: web, volumes: [/app/node_modules]}}") + "up -d")
		node, _ := r.mounted("shop-web.0", "/app/node_modules")

		const fate = "the task starts without its data in /app/node_modules"
		if got := r.must("explain -o json --without " + r.Nodes[node].Name).Out; !strings.Contains(got, fate) {
			t.Errorf("got the forecast %s, want %q in it", got, fate)
		}

		r.Crash(r.Nodes[node])
		r.Within(time.Minute, "shop-web heals", peertest.Running(1, "shop-web", r.Nodes[1-node]))
	})
}

// wantAlert waits until the cluster has an alert of that kind whose message contains text.
func (r anonymousRig) wantAlert(kind api.AlertKind, text string) {
	r.T.Helper()
	r.Within(2*time.Minute, "an alert of the kind "+string(kind), func() string {
		r.Pass(2 * time.Second)
		got := r.run("status -o json").Out
		if !strings.Contains(got, string(kind)) || !strings.Contains(got, text) {
			return "got " + got
		}
		return ""
	})
}

func TestAlertWhenCopiesLackAVolumeOfTheImage(t *testing.T) {
	withAnonymous(t, func(t *testing.T, r anonymousRig) {
		r.must("run --name db -v data:/pg --copies 1 pg")
		node := r.writeAt("db.0", "/pg/data")
		_, volume := r.mounted("db.0", "/pg/data")
		r.wantAlert(api.AlertDataNotCopied, volume)

		r.must("update db -v data:/pg -v " + volume + ":/pg/data")
		r.Pass(2 * time.Minute)
		r.must("status")
		r.wantCopies(volume, r.copyOf("data"))
		if got := r.read(node, volume); got != "db.0" {
			t.Errorf("got %q in the volume, want db.0", got)
		}
	})
}

// copyOf returns the name of a node with a copy of a volume.
func (r anonymousRig) copyOf(volume string) string {
	r.T.Helper()
	for _, v := range r.volumes() {
		if v.Name == volume && v.Copy {
			return v.NodeName
		}
	}
	r.T.Fatalf("got %+v, want a copy of %s", r.volumes(), volume)
	return ""
}

func TestAdviceForAVolumeOfTheImageKeepsItsData(t *testing.T) {
	const named = "\nservices: {db: {image: pg, volumes: ['data:/pg/data']}}\nvolumes: {data: {%s}}"
	withAnonymous(t, func(t *testing.T, r anonymousRig) {
		advice := r.must(composeIn(t, "\nservices: {db: {"+mayScale+"image: pg}}") + "up -d").Err
		node := r.writeAt("shop-db.0", "/pg/data")
		_, volume := r.mounted("shop-db.0", "/pg/data")
		if !strings.Contains(advice, "name: "+volume) {
			t.Errorf("got\n%swant the advice to name the volume %s", advice, volume)
		}

		r.must(composeIn(t, fmt.Sprintf(named, ""))+"up -d --dry-run", "will no longer see its data at /pg/data", "name: "+volume)

		r.must(composeIn(t, fmt.Sprintf(named, "name: "+volume)) + "up -d")
		if got, want := len(r.Nodes[node].Volumes.Writers(volume)), 1; got != want || r.read(node, volume) != "shop-db.0" {
			t.Errorf("got %d writers of %s and the data %q, want 1 and shop-db.0", got, volume, r.read(node, volume))
		}
	})
}

func TestNameOfAVolumeFromBeforeItsMoveIsRefused(t *testing.T) {
	withAnonymous(t, func(t *testing.T, r anonymousRig) {
		r.must("run --name db pg")
		node, former := r.mounted("db.0", "/pg/data")
		r.must("move db.0 " + r.after(node))
		_, current := r.mounted("db.0", "/pg/data")

		r.run("update db -v "+former+":/pg/data").Want(t, exit.Refused, "-v "+current+":/pg/data")
		r.must("update db -v " + current + ":/pg/data")
	})
}

func TestDownDeletesSharedAnonymousVolumes(t *testing.T) {
	compose := composeIn(t, "\nservices: {db: {image: pg, volumes: [/d]}, backup: {image: backup, volumes_from: [db]}}")
	withAnonymous(t, func(_ *testing.T, r anonymousRig) {
		r.must(compose + "up -d")
		r.must(compose + "down -v")
		r.wantVolumes("")
	})
}

func TestDeployWarnsWhenAMountHidesAVolumeOfTheImage(t *testing.T) {
	withAnonymous(t, func(t *testing.T, r anonymousRig) {
		r.must(composeIn(t, "\nservices: {db: {image: pg}}") + "up -d")
		node := r.writeAt("shop-db.0", "/pg/data")
		_, volume := r.mounted("shop-db.0", "/pg/data")

		compose := composeIn(t, "\nservices: {db: {image: pg, volumes: ['data:/pg/data']}}\nvolumes: {data: }")
		r.must(compose+"up -d", "will no longer see its data at /pg/data", "name: "+volume)
		if got := r.read(node, volume); got != "shop-db.0" {
			t.Errorf("got %q in the old volume, want shop-db.0", got)
		}
	})
}

func TestVolumesFromSharesAnonymousVolumes(t *testing.T) {
	compose := composeIn(t, `
services:
  db: {image: pg, volumes: [/d]}
  backup: {image: backup, volumes_from: [db], profiles: [tools]}
`)
	withAnonymous(t, func(t *testing.T, r anonymousRig) {
		r.must(compose + "up -d")
		r.writeAt("shop-db.0", "/d")
		node := r.writeAt("shop-db.0", "/pg/data")
		wantShared := func(task string) {
			t.Helper()
			for _, path := range []string{"/d", "/pg/data"} {
				r.wantAt("shop-db.0", path, "shop-db.0")
				r.wantAt(task, path, "shop-db.0")
			}
		}

		r.must(compose + "run -d --name dump backup")
		r.must("wait --for running dump")
		wantShared("dump.0")
		r.must("rm dump")

		r.must(compose + "--profile tools up -d")
		wantShared("shop-backup.0")

		r.must("node drain " + r.Nodes[node].Name)
		r.must("wait shop-db shop-backup")
		wantShared("shop-backup.0")
	})
}

func TestVolumesFromSeesAVolumeThatIsAddedLater(t *testing.T) {
	const file = "\nservices: {db: {image: %s, scale: 2, volumes: [%s]}, backup: {image: backup, volumes_from: [db]}}"
	withAnonymous(t, func(t *testing.T, r anonymousRig) {
		r.must(composeIn(t, fmt.Sprintf(file, "db", "/a")) + "up -d")

		for _, change := range []struct{ image, volumes, path string }{{"db", "/a, /b", "/b"}, {"pg", "/a, /b", "/pg/data"}} {
			r.must(composeIn(t, fmt.Sprintf(file, change.image, change.volumes)) + "up -d")
			r.writeAt("shop-db.0", change.path)
			r.wantAt("shop-backup.0", change.path, "shop-db.0")
			r.wantAt("shop-db.1", change.path, "")
		}
	})
}

func TestAnonymousVolumeDoesNotDrawAOneOffCommandFromItsDirectory(t *testing.T) {
	const file = "\nx-orch-node-directory: n0:%s\nservices: {db: {image: pg, volumes: [%s]}}"
	dir := t.TempDir()
	withAnonymous(t, func(t *testing.T, r anonymousRig) {
		r.must("node cordon n0")
		r.must(composeIn(t, fmt.Sprintf(file, dir, "")) + "up -d")
		r.must("node resume n0")
		r.must("stop shop-db")

		r.must(composeIn(t, fmt.Sprintf(file, dir, "./data:/d")) + "run -d --name dump db dump")
		r.awaitTask("dump", 0)
	})
}

func TestPreStartSeesTheAnonymousVolumesOfItsService(t *testing.T) {
	const file = "\nservices: {db: {image: 'pg:%d', volumes: [/d], pre_start: [{command: ['true']}]}}"
	withAnonymous(t, func(t *testing.T, r anonymousRig) {
		var seen []string
		for _, n := range r.Nodes {
			n.Volumes.Started = func(_ string, spec runtime.Spec, mounts []peertest.Mount) {
				for _, m := range mounts {
					if slices.Equal(spec.Command, []string{"true"}) && !spec.Options.Attended { // an attended step only fetches the image
						seen = append(seen, fmt.Sprint(n.Name, " ", m.Source))
					}
				}
			}
		}

		for version := range 3 {
			seen = nil
			r.must(composeIn(t, fmt.Sprintf(file, version)) + "up -d")

			var want []string
			for _, path := range []string{"/d", "/pg/data"} {
				node, volume := r.mounted("shop-db.0", path)
				want = append(want, fmt.Sprint(r.Nodes[node].Name, " ", volume))
			}
			if !slices.Equal(seen, want) {
				t.Fatalf("release %d: got the volumes %q in the step, want %q", version, seen, want)
			}
		}
	})
}
