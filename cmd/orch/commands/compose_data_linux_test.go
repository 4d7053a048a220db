package commands_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// The seeded comparisons with Docker Compose, and the years of package year, have found these cases.

func TestChangedBatchServiceStartsAfterStop(t *testing.T) {
	const file = "\nservices: {import: {image: 'import:%d', deploy: {mode: replicated-job}}}"
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.Script(fake.Behaviour{Ends: true, RunFor: time.Second})
		r.must(composeIn(t, fmt.Sprintf(file, 1)) + "up -d")
		r.must("stop shop-import")

		r.must(composeIn(t, fmt.Sprintf(file, 2)) + "up -d")
		r.must("wait --for complete shop-import")
	})
}

func TestOneOffCommandStartsAnExitedDependencyAgain(t *testing.T) {
	compose := composeIn(t, `
services:
  migrate: {image: migrate}
  web: {image: web, depends_on: {migrate: {condition: service_completed_successfully}}}
  tools: {image: tools, depends_on: [web], profiles: [tools]}
`)
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.Play(func(spec runtime.Spec) fake.Behaviour {
			return fake.Behaviour{Ends: spec.Image == "migrate", RunFor: time.Second}
		})
		r.must(compose + "up -d")

		for _, service := range []string{"web", "tools"} {
			since := r.Now()
			r.must(compose + "run -d " + service)
			r.WantStarts(since, 2, "migrate and the one-off command of "+service)
		}
	})
}

func TestOneTimeServiceRunsAgainOnRequest(t *testing.T) {
	compose := composeIn(t, "\nservices: {import: {image: import, volumes: ['data:/d']}}\nvolumes: {data: }")
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.Script(fake.Behaviour{Ends: true, RunFor: time.Second})
		r.must(compose + "up -d")

		since := r.Now()
		r.must(compose + "run -d import")
		r.WantStarts(since, 1, "the one-off command")
	})
}

func TestDetachedRunWarnsOfVolumesOnTwoNodes(t *testing.T) {
	withVolumes(t, func(_ *testing.T, r *volumeRig) {
		r.must("volume create app --node n0")
		r.must("volume create backups --node n1")
		r.must("run -d --name dump -v app:/d -v backups:/b db", "warning: job dump cannot start", "app is on node n0 and volume backups is on node n1")
	})
}

func TestMoveDoesNotStopATaskThatCannotStartThere(t *testing.T) {
	compose := composeIn(t, "\nservices: {web: {image: web, volumes: [/c], deploy: {placement: {constraints: [node.hostname==n0]}}}}")
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.must("run --name db -v app:/d -v /srv/db:/s --constraint node.hostname==n0 db")
		r.must("run --name reader -v app:/d reader")
		r.must(compose + "up -d")

		since := r.Now()
		for _, task := range []string{"db.0", "reader.0"} {
			r.run("move "+task+" n1").Want(t, exit.Refused, "db.0 mounts host directories on n0", "stop db")
		}
		r.run("move shop-web.0 n1").Want(t, exit.Refused, "n1 does not meet the constraint")
		r.Pass(time.Minute)
		r.WantStarts(since, 0, "refused moves")
		r.awaitTask("db", 0)
	})
}

func TestNewVolumeIsCreatedWhereADisabledServiceNeedsIt(t *testing.T) {
	const file = `
x-orch-node-directory: %s:/srv/shop
services:
  db: {image: db, volumes: ["data:/d"]}
  backup: {image: backup, profiles: [tools], volumes_from: [db], volumes: ["./dumps:/out"]}
volumes: {data: }
`
	for node := range 3 {
		t.Run(fmt.Sprint(node), func(t *testing.T) {
			withVolumes(t, func(t *testing.T, r *volumeRig) {
				r.must(composeIn(t, fmt.Sprintf(file, r.Nodes[node].Name)) + "up -d")
				r.awaitTask("shop-db", node)
			})
		})
	}
}

func TestProfileOfAWriterDoesNotRestartItsReader(t *testing.T) {
	dir := t.TempDir()
	testkit.Must(t, os.Mkdir(filepath.Join(dir, "shared"), 0o755))
	testkit.Write(t, filepath.Join(dir, "shared", "log"), "initial")
	testkit.Write(t, filepath.Join(dir, "db.state"), "")
	testkit.Write(t, filepath.Join(dir, "compose.yaml"), `
name: shop
x-orch-node-directory: n0:`+dir+`
services:
  db: {image: db, volumes: ["./shared:/view:ro", "./db.state:/state"]}
  backup: {image: backup, volumes: ["./shared:/shared"], profiles: [tools]}
`)

	compose := "compose -f " + filepath.Join(dir, "compose.yaml") + " "
	withVolumes(t, func(_ *testing.T, r *volumeRig) {
		r.must(compose + "up -d")
		testkit.Write(t, filepath.Join(dir, "db.state"), "text")

		since := r.Now()
		r.must(compose + "--profile tools up -d")
		r.WantStarts(since, 1, "backup")
	})
}
