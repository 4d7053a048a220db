package commands_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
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

// These tests check that a database waits for its anonymous volume, and that no automatic rollback starts an older image on newer data.

const (
	pgData     = "/var/lib/postgresql/data"
	withCopies = "x-orch-copies: 1, x-orch-copy-every: 10s, x-orch-failover-after: 1m"
)

// withDatabases runs a test in which the images postgres, mongo and redis have their usual VOLUMEs. So do queue, at /d, and site,
// at /tmp. An image with the tag "crash" exits after two seconds, and so does a task with the variable CRASH. The tag "convert" first
// writes the file "new" to each mount, and "eager" does that and keeps running. The tag "broken" never starts.
func withDatabases(t *testing.T, test func(*testing.T, anonymousRig)) {
	declared := map[string][]string{
		"postgres": {pgData}, "mongo": {"/data/configdb", "/data/db"}, "redis": {"/data"}, "queue": {"/d"}, "site": {"/tmp"},
	}
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.Play(func(spec runtime.Spec) fake.Behaviour {
			name, tag, _ := strings.Cut(spec.Image, ":")
			crashes := tag == "crash" || tag == "convert" || spec.Env["CRASH"] != ""
			b := fake.Behaviour{AnonymousPaths: declared[name], Ends: crashes, RunFor: 2 * time.Second, ExitCode: 1}
			if tag == "broken" {
				b.StartErr = errors.New("no such program")
			}
			return b
		})
		for _, n := range r.Nodes {
			n.Volumes.Started = convertMounts
		}
		test(t, anonymousRig{r})
	})
}

// convertMounts writes a file to each writable mount of a container with the tag "convert" or "eager".
func convertMounts(_ string, spec runtime.Spec, mounts []peertest.Mount) {
	if !strings.HasSuffix(spec.Image, ":convert") && !strings.HasSuffix(spec.Image, ":eager") {
		return
	}
	for _, mount := range mounts {
		if !mount.ReadOnly {
			_ = os.MkdirAll(mount.Dir, 0o755) // the test fails if the file is missing
			_ = os.WriteFile(filepath.Join(mount.Dir, "new"), nil, 0o600)
		}
	}
}

// deployDatabase runs shop-db on n0, with the volume app declared. Only n1 can replace it.
func (r anonymousRig) deployDatabase(service string) {
	r.must("node cordon n1 n2")
	r.must(composeIn(r.T, "\nservices: {db: "+service+"}\nvolumes: {app: {name: app}}") + "up -d")
	r.must("node resume n1")
	if strings.Contains(service, withCopies) {
		r.wantCopies("app", "n1")
		r.Pass(time.Minute)
	}
}

// wantWaits checks that shop-db starts nowhere for longer than a failover takes, and that its reason has the texts.
func (r anonymousRig) wantWaits(texts ...string) {
	r.T.Helper()
	r.NoStarts(3*time.Minute, "while the node with the database is down")

	job, err := r.Nodes[2].Agent.Job(r.T.Context(), "shop-db")
	testkit.Must(r.T, err)
	for _, text := range texts {
		if !strings.Contains(job.Status.Reason, text) {
			r.T.Errorf("got the reason %q, want %q in it", job.Status.Reason, text)
		}
	}
}

func TestAnonymousDatabaseWaitsForItsNode(t *testing.T) {
	for name, service := range map[string]string{
		"no mount":     "{image: 'postgres:17'}",
		"in the file":  "{image: 'postgres:17', volumes: [" + pgData + "]}",
		"below copies": "{image: 'postgres:17', volumes: ['app:/var/lib/postgresql'], " + withCopies + "}",
	} {
		t.Run(name, func(t *testing.T) {
			withDatabases(t, func(t *testing.T, r anonymousRig) {
				const override = "move shop-db.0 n1 --without-data"
				r.deployDatabase(service)
				r.writeAt("shop-db.0", pgData)

				r.Crash(r.Nodes[0])
				r.wantWaits("node n0 has the task's data", "orch move shop-db.0 NODE --without-data")
				r.run("move shop-db.0 n1").Want(t, exit.Refused, "--without-data")
				r.Nodes[0].Start()
				r.awaitTask("shop-db", 0)
				r.wantAt("shop-db.0", pgData, "shop-db.0")

				r.Pass(time.Minute)
				r.Crash(r.Nodes[0])
				r.Pass(2 * time.Minute)
				r.must(override)
				r.awaitTask("shop-db", 1)
				r.wantAt("shop-db.0", pgData, "")

				r.Nodes[0].Start()
				if got := r.leftAlert(); got.Node != "n0" {
					t.Errorf("got %+v, want an alert about the database on n0", got)
				}
				r.awaitTask("shop-db", 1)
			})
		})
	}
}

func TestAnonymousDatabaseOfARemovedNode(t *testing.T) {
	for name, override := range map[string]string{
		"any node": "move shop-db.0 --without-data",
		"scratch":  "update shop-db -v tmp:" + pgData + " --scratch " + pgData + " --without-data",
	} {
		t.Run(name, func(t *testing.T) {
			withDatabases(t, func(_ *testing.T, r anonymousRig) {
				r.deployDatabase("{image: 'postgres:17'}")
				r.Crash(r.Nodes[0])
				r.Pass(time.Minute)
				r.must("node rm n0 --yes")
				r.wantWaits("has left the cluster", "--without-data")

				r.must(override)
				r.awaitTask("shop-db", 1)
			})
		})
	}
}

func TestAnonymousDatabaseInADrain(t *testing.T) {
	withDatabases(t, func(_ *testing.T, r anonymousRig) {
		r.deployDatabase("{image: 'postgres:17'}")
		r.writeAt("shop-db.0", pgData)
		r.must("node drain n0")
		r.awaitTask("shop-db", 1)
		r.wantAt("shop-db.0", pgData, "shop-db.0")

		// A forced drain sends nothing.
		r.must("node resume n0")
		r.must("node drain n1 --force", "stay on node n1")
		r.wantWaits("cannot send it", "--without-data")
		r.must("move shop-db.0 n0 --without-data")
		r.awaitTask("shop-db", 0)
	})
}

func TestOtherAnonymousVolumesHeal(t *testing.T) {
	for name, service := range map[string]string{
		"cache": "{image: 'redis:7'}",
		"mongo": "{image: 'mongo:8', volumes: ['app:/data/db'], " + withCopies + "}",
	} {
		t.Run(name, func(t *testing.T) {
			withDatabases(t, func(_ *testing.T, r anonymousRig) {
				r.deployDatabase(service)
				r.Crash(r.Nodes[0])
				r.awaitTask("shop-db", 1)
			})
		})
	}
}

func TestRollbackAfterANewImageHasRun(t *testing.T) {
	const paused = "paused instead of rolled back"
	for name, tt := range map[string]struct{ run, update, want string }{
		"database":         {"-v app:" + pgData + " postgres:17", "--image postgres:convert", paused},
		"anonymous volume": {"redis:7", "--image redis:convert", paused},
		"no write":         {"-v app:/data redis:7", "--image redis:crash", "Rolled back"},
		"new VOLUME":       {"app:1", "--image redis:convert", "Rolled back"},
		"new volume":       {"app:1", "--image app:convert -v app:/data", "Rolled back"},
		"by name":          {"-v app:/data app:1", "--image app:convert --update-failure-action rollback", "Rolled back"},
		"several replicas": {"-v app:/data --replicas 3 app:1", "--image app:crash --max-parallel 3", "Rolled back"},
		"added replicas":   {"-v app:/data app:1", "--image app:crash --replicas 3", "Rolled back"},
		"never started":    {"-v app:/data redis:7", "--image redis:broken", "Rolled back"},
	} {
		t.Run(name, func(t *testing.T) {
			withDatabases(t, func(t *testing.T, r anonymousRig) {
				r.must("run --name db " + tt.run)
				r.Pass(15 * time.Second)
				r.run("update db "+tt.update).Want(t, exit.Failed, tt.want)
				if tt.want != paused {
					return
				}

				// Neither the retries nor a version that never starts lead back to the old image.
				r.Pass(time.Minute)
				r.wantAlert(api.AlertTaskCrashing, "orch rollback db")
				r.run("update db --image other:broken").Want(t, exit.Failed, paused, "orch rollback db")
				r.Pass(time.Minute)
				r.Within(time.Minute, "db is down", peertest.Running(0, "db", r.Nodes...))

				r.must("rollback db")
				r.run("update db --image other:broken").Want(t, exit.Failed, "Rolled back")
			})
		})
	}
}

func TestAtomicDeployLeavesAPausedDatabase(t *testing.T) {
	const file = "\nservices: {db: {image: 'postgres:%s', volumes: ['app:" + pgData + "']}, web: {image: 'web:%s', volumes: ['up:/up']}}" +
		"\nvolumes: {app: , up: }"
	withDatabases(t, func(t *testing.T, r anonymousRig) {
		deploy := func(db, web string) string {
			return "deploy --atomic -f " + clitest.Save(t, "name: shop"+fmt.Sprintf(file, db, web))
		}
		r.must(deploy("17", "1"))
		r.run(deploy("convert", "2")).Want(t, exit.Failed, "paused instead of rolled back", "db is not rolled back")

		for name, want := range map[string]string{"shop-db": "postgres:convert", "shop-web": "web:1"} {
			job, err := r.Nodes[2].Agent.Job(t.Context(), name)
			testkit.Must(t, err)
			if job.Image != want {
				t.Errorf("got %s for %s, want %s", job.Image, name, want)
			}
		}

		r.must("rollback shop-db")
		r.Within(time.Minute, "shop-db runs", peertest.Running(1, "shop-db", r.Nodes...))
	})
}
