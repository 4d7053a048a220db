package commands_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// These tests check that updates, rollbacks, repairs and removals agree on which mounts are data.

// imageOf returns the image that a job specifies.
func (r anonymousRig) imageOf(name string) string {
	job, err := r.Nodes[2].Agent.Job(r.T.Context(), name)
	testkit.Must(r.T, err)
	return job.Image
}

// sourcesOf returns the volumes and host paths that the first task of a job mounts.
func (r anonymousRig) sourcesOf(job string) (sources []string) {
	tasks, err := r.Nodes[2].Agent.Tasks(r.T.Context(), api.TaskFilter{Job: job})
	testkit.Must(r.T, err)
	for _, storage := range tasks[0].Storage {
		sources = append(sources, storage.Source)
	}
	return sources
}

// hasVolume reports whether one of the names is that of a listed volume.
func (r anonymousRig) hasVolume(names []string) bool {
	return slices.ContainsFunc(r.volumes(), func(v api.VolumeCopy) bool { return slices.Contains(names, v.Name) })
}

func TestEachKindOfMount(t *testing.T) {
	type outcome struct{ update, rollback, repair, removal string }
	for name, tt := range map[string]struct {
		image, keys string
		want        outcome
	}{
		"named volume":          {"app", "volumes: ['app:/d']", outcome{"kept", "paused", "waits", "deleted"}},
		"named volume for /tmp": {"app", "volumes: ['app:/tmp']", outcome{"kept", "paused", "waits", "deleted"}},
		"named volume for logs": {"app", "volumes: ['app:/var/log']", outcome{"kept", "rolled back", "waits", "deleted"}},
		"read-only volume":      {"app", "volumes: ['app:/d:ro']", outcome{"kept", "rolled back", "waits", "stays"}},
		"scratch volume":        {"app", "volumes: ['app:/d'], x-orch-scratch: [/d]", outcome{"kept", "rolled back", "heals", "deleted"}},
		"host directory":        {"app", "volumes: ['/srv/d:/d']", outcome{"kept", "paused", "waits", "stays"}},
		"socket":                {"app", "volumes: ['/run/a.sock:/a.sock']", outcome{"kept", "rolled back", "heals", "stays"}},
		"anonymous volume":      {"app", "volumes: [/d]", outcome{"kept", "paused", "waits", "deleted"}},
		"anonymous cache":       {"app", "volumes: [/var/cache/a]", outcome{"kept", "rolled back", "heals", "deleted"}},
		"VOLUME":                {"queue", "", outcome{"kept", "paused", "waits", "deleted"}},
		"VOLUME /tmp":           {"site", "", outcome{"kept", "rolled back", "heals", "deleted"}},
		"VOLUME as scratch":     {"queue", "volumes: [/d], x-orch-scratch: [/d]", outcome{"kept", "rolled back", "heals", "deleted"}},
		"plain Redis":           {"redis", "", outcome{"kept", "paused", "heals", "deleted"}},
		"Redis with appendonly": {"redis", "command: --appendonly yes", outcome{"kept", "paused", "waits", "deleted"}},
	} {
		t.Run(name, func(t *testing.T) {
			withDatabases(t, func(t *testing.T, r anonymousRig) {
				got := outcome{"replaced", "paused", "waits", "stays"}
				service := fmt.Sprintf("{image: '%s:1', %s}", tt.image, tt.keys)
				if strings.Contains(tt.keys, "['/") {
					// A deploy would look for the path on this machine.
					r.must("node cordon n1 n2")
					r.must("run --name shop-db -v " + strings.Split(tt.keys, "'")[1] + " app:1")
					r.must("node resume n1")
				} else {
					r.deployDatabase(service)
				}

				// An update may move a task without data.
				r.must("node cordon n1")
				before := r.sourcesOf("shop-db")
				r.must("update shop-db --image " + tt.image + ":2")
				if slices.Equal(r.sourcesOf("shop-db"), before) {
					got.update = "kept"
				}

				r.run("update shop-db --image "+tt.image+":convert").Want(t, exit.Failed)
				if r.imageOf("shop-db") == tt.image+":2" {
					got.rollback = "rolled back"
				} else {
					r.must("rollback shop-db")
				}
				r.must("wait shop-db")

				r.must("node resume n1")
				r.Crash(r.Nodes[0])
				r.Pass(3 * time.Minute)
				if peertest.Running(1, "shop-db", r.Nodes[1])() == "" {
					got.repair = "heals"
				}
				r.Nodes[0].Start()
				r.Pass(time.Minute)

				sources := r.sourcesOf("shop-db")
				wasListed := r.hasVolume(sources)
				r.must("rm --volumes shop-db")
				if wasListed && !r.hasVolume(sources) {
					got.removal = "deleted"
				}

				if got != tt.want {
					t.Errorf("got %+v, want %+v", got, tt.want)
				}
			})
		})
	}
}

func TestOneTimeServiceRunsWithoutItsAnonymousVolume(t *testing.T) {
	const file = "\nservices: {seed: {image: 'pg:%d', command: ['true']}, " +
		"web: {image: web, depends_on: {seed: {condition: service_completed_successfully}}}}"
	withAnonymous(t, func(t *testing.T, r anonymousRig) {
		r.must("node cordon n1 n2")
		r.must(composeIn(t, fmt.Sprintf(file, 1)) + "up -d")
		r.must("node resume n1")
		r.Crash(r.Nodes[0])
		r.awaitTask("shop-web", 1)

		r.must(composeIn(t, fmt.Sprintf(file, 2)) + "up -d")
		if node, _ := r.mounted("shop-seed.0", "/pg/data"); node != 1 {
			t.Errorf("got the last run on n%d, want it on n1", node)
		}
	})
}

func TestPausedUpdateNamesTheFile(t *testing.T) {
	withDatabases(t, func(t *testing.T, r anonymousRig) {
		r.must("run --name app -v app:/d app:1")
		r.Pass(15 * time.Second)
		r.run("update app --image app:convert").Want(t, exit.Failed, "paused instead of rolled back", "/d/new", "orch rollback app")
	})
}

func TestMigrationBeforeAnUpdateCountsAsItsWrite(t *testing.T) {
	const file = "\nservices: {migrate: {image: '%s', command: [migrate], volumes: ['app:/d']}, " +
		"web: {image: '%s', volumes: ['app:/d'], depends_on: {migrate: {condition: service_completed_successfully}}}}\nvolumes: {app: }"
	for name, tt := range map[string]struct {
		before, after string // the images of the migration
		writes        bool
		want          string
	}{
		"same image":    {"app:1", "app:2", true, "app:2"},
		"another image": {"tool:1", "tool:2", true, "app:2"},
		"no change":     {"app:1", "app:2", false, "app:1"},
	} {
		t.Run(name, func(t *testing.T) {
			withDatabases(t, func(t *testing.T, r anonymousRig) {
				r.Play(func(spec runtime.Spec) fake.Behaviour {
					if spec.Labels.Job == "shop-migrate" {
						return fake.Behaviour{Ends: true, RunFor: 2 * time.Second}
					}
					return fake.Behaviour{Ends: spec.Image == "app:2", RunFor: 2 * time.Second, ExitCode: 1}
				})
				for _, n := range r.Nodes {
					n.Volumes.Started = func(node string, spec runtime.Spec, mounts []peertest.Mount) {
						if tt.writes && spec.Labels.Job == "shop-migrate" && spec.Image == tt.after {
							convertMounts(node, runtime.Spec{Image: "app:convert"}, mounts)
						}
					}
				}
				r.must(composeIn(t, fmt.Sprintf(file, tt.before, "app:1")) + "up -d")
				r.Pass(time.Minute)

				deploy := r.run(composeIn(t, fmt.Sprintf(file, tt.after, "app:2")) + "up -d")
				deploy.Want(t, exit.Failed)
				if got := r.imageOf("shop-web"); got != tt.want {
					t.Errorf("got the image %s, want %s\n%s", got, tt.want, deploy.Err)
				}
				if got := strings.Contains(deploy.Err, "orch rollback -p shop 1 --with-image web"); got != tt.writes {
					t.Errorf("got\n%swant the advice --with-image: %t", deploy.Err, tt.writes)
				}
			})
		})
	}
}

func TestDeploySaysThatAServiceWaits(t *testing.T) {
	withDatabases(t, func(t *testing.T, r anonymousRig) {
		got := r.must(composeIn(t, "\nservices: {queue: {image: queue}, site: {image: site}}")+"up -d",
			"Job shop-queue has data in the anonymous volume at /d, and will wait", "x-orch-scratch")
		if strings.Contains(got.Err, "/tmp,") {
			t.Errorf("got %s, want nothing about the volume at /tmp", got.Text())
		}
	})
}

// TestAtomicDeployChecksRunningServices has a worker fail after a service with data has passed its update.
func TestAtomicDeployChecksRunningServices(t *testing.T) {
	const file = "name: shop\nservices: {web: {image: 'queue:%s'}, worker: {image: 'worker:%s', depends_on: [web]}}"
	for tag, want := range map[string]string{"2": "queue:1", "eager": "queue:eager"} {
		t.Run(tag, func(t *testing.T) {
			withDatabases(t, func(t *testing.T, r anonymousRig) {
				r.must("deploy --atomic -f " + clitest.Save(t, fmt.Sprintf(file, "1", "1")))
				r.run("deploy --atomic -f "+clitest.Save(t, fmt.Sprintf(file, tag, "crash"))).Want(t, exit.Failed, "Stopped shop-web")

				if got := r.imageOf("shop-web"); got != want {
					t.Errorf("got the image %s, want %s", got, want)
				}
				r.must("wait shop-web shop-worker")
			})
		})
	}
}

func TestProjectRollbackIgnoresDisposableVolumes(t *testing.T) {
	const file = "name: shop\nservices: {site: {image: 'site:%[1]d'}, queue: {image: 'queue:%[1]d'}}"
	withDatabases(t, func(t *testing.T, r anonymousRig) {
		r.must("deploy -f " + clitest.Save(t, fmt.Sprintf(file, 1)))
		r.must("deploy -f " + clitest.Save(t, fmt.Sprintf(file, 2)))
		r.must("rollback -p shop", "queue is not rolled back")

		if got := r.imageOf("shop-site"); got != "site:1" {
			t.Errorf("got the image %s, want site:1", got)
		}
	})
}

func TestNoFailoverToAnOutdatedCopy(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.runWithCopy()
		r.Crash(r.Nodes[1])
		r.Pass(2 * time.Minute)
		r.write(0, "app", "second")

		r.Crash(r.Nodes[0])
		r.Nodes[1].Start()
		r.NoStarts(5*time.Minute, "while the only copy is outdated")
		if got := r.must("ps db").Text(); !strings.Contains(got, "already out of date") || !strings.Contains(got, "orch move db.0") {
			t.Errorf("got %s, want the reason and the way to continue", got)
		}

		r.must("move db.0 n1")
		r.awaitTask("db", 1)
		if got := r.read(1, "app"); got != "first" {
			t.Errorf("got %q, want the data of the copy", got)
		}
	})
}

func TestFailoverToACopyThatHasCaughtUp(t *testing.T) {
	withVolumes(t, func(_ *testing.T, r *volumeRig) {
		r.runWithCopy()
		r.Crash(r.Nodes[1])
		r.Pass(2 * time.Minute)
		r.Nodes[1].Start()
		r.wantCopies("app", "n1")

		// The copy ages while all nodes are down, but so does the primary.
		r.Crash(r.Nodes...)
		r.Pass(time.Hour)
		r.Nodes[1].Start()
		r.Nodes[2].Start()
		r.Within(10*time.Minute, "db fails over", peertest.Running(1, "db", r.Nodes[1]))
	})
}

func TestTaskWaitsIfPlacementExcludesItsData(t *testing.T) {
	withSearch(t, "a constraint", func(t *testing.T, r searchRig) {
		r.leave(1)
		r.run(r.up(", deploy: {placement: {constraints: [node.hostname==n0]}}")).Want(t, exit.Waiting, "orch volume create shop_data --node NODE")
		r.Pass(time.Minute)
		r.wantVolumes("")

		r.must("volume create shop_data --node n0")
		r.awaitTask("shop-db", 0)
	})
}

func TestPreStartWaitsForTheAnonymousDataOfItsService(t *testing.T) {
	const file = "\nservices: {db: {image: 'db:%d', volumes: [/d], pre_start: [{command: ['true']}], " +
		"deploy: {placement: {constraints: [node.hostname==n%[1]d]}}}}"
	withAnonymous(t, func(t *testing.T, r anonymousRig) {
		r.must(composeIn(t, fmt.Sprintf(file, 0)) + "up -d")
		r.writeAt("shop-db.0", "/d")

		r.run(composeIn(t, fmt.Sprintf(file, 1))+"up -d").Want(t, exit.Waiting, "anonymous volumes of task shop-db.0")
		r.wantAt("shop-db.0", "/d", "shop-db.0")
	})
}

func TestDeployTokenRemovesOnlyItsOwnAnonymousVolumes(t *testing.T) {
	withDatabases(t, func(t *testing.T, r anonymousRig) {
		compose := composeIn(t, "\nservices: {cache: {image: redis}}")
		r.must(compose + "up -d")
		_, volume := r.mounted("shop-cache.0", "/data")
		r.must(compose + "down")

		for _, tt := range []struct {
			project string
			want    api.Code
		}{{"blog", api.Forbidden}, {"shop", ""}} {
			ctx := api.WithCaller(t.Context(), api.Token{Name: "ci", Role: api.DeployRole, Projects: []string{tt.project}})
			_, err := r.Nodes[2].Agent.RemoveVolume(ctx, volume, "")
			if (err == nil) != (tt.want == "") || err != nil && api.CodeOf(err) != tt.want {
				t.Errorf("got %v for a token of %s, want the code %q", err, tt.project, tt.want)
			}
		}
		r.wantVolumes("")
	})
}
