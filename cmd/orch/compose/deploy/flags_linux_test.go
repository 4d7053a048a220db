package deploy_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// job returns the stored job of that name.
func (h *hookCluster) job(name string) api.Job {
	h.T.Helper()
	job, err := h.Nodes[0].Agent.Job(h.T.Context(), name)
	testkit.Must(h.T, err)
	return job
}

// withRegistry gives all nodes a registry, and returns the function that pushes an image to it, with a digest of that one digit.
func (h *hookCluster) withRegistry() (push func(image, digit string)) {
	registry := &fake.Registry{Digests: map[string]string{}}
	for _, n := range h.Nodes {
		n.Engine.Registry = registry
	}
	return func(image, digit string) { registry.Digests[image] = "sha256:" + strings.Repeat(digit, 64) }
}

func (h *hookCluster) wantDigest(job, digit string) {
	h.T.Helper()
	if got := h.job(job).Digest; got != "sha256:"+strings.Repeat(digit, 64) {
		h.T.Fatalf("%s has the digest %q, want that of %s", job, got, digit)
	}
}

func TestFlagsOfComposeUp(t *testing.T) {
	const file = `services:
  db: {image: "db:%s"}
  nightly: {image: "app:1", command: work 1s 0, x-orch-schedule: "0 3 1 1 *"}
  web:
    image: "app:%[1]s"
    depends_on: [db]
    deploy: {update_config: {monitor: 1s}}
    pre_start: [{command: work 1s 0}]
`
	withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
		h.file(file, "1")
		h.want("deploy --scale web=2", exit.Done)
		h.wantWorks("shop-web-pre-start app:1")
		wantStarts := func(line string, web, db int, texts ...string) {
			t.Helper()
			since := time.Now()
			h.want(line, exit.Done, texts...)
			gotWeb, gotDB := len(h.events("shop-web", fake.Ran, since)), len(h.events("shop-db", fake.Ran, since))
			if gotWeb != web || gotDB != db {
				t.Fatalf("orch %s has started %d of web and %d of db, want %d and %d", line, gotWeb, gotDB, web, db)
			}
		}
		wantStarts("deploy web --force-recreate --scale web=2 --dry-run", 0, 0, "restart shop-web", "unchanged shop-db")
		wantStarts("deploy web --force-recreate --scale web=2", 2, 0, "1 of 2 services changed")
		h.wantWorks("shop-web-pre-start app:1")
		wantStarts("deploy --force-recreate", 1, 1, "down from 2 to 1")
		h.wantWorks("shop-web-pre-start app:1") // and no run of nightly

		h.file(file, "2")
		wantStarts("deploy --no-deps --force-recreate --prune web", 1, 0)
		h.wantWorks("shop-web-pre-start app:2")
		wantStarts("rollback -p shop", 1, 0, "warning: shop-web will use the image currently tagged app:1")
		h.wantWeb(api.JobRunning, "app:1")

		h.want("deploy --scale wbe=2", exit.Usage, `shop has no service "wbe"`)
		h.want("deploy --scale web", exit.Usage, "such as web=3")
		h.want("deploy --scale web=2 db", exit.Usage, "web is not part of this deploy")
	})
}

func TestRecreateAtCanaries(t *testing.T) {
	withHookCluster(t, 1, func(_ *testing.T, h *hookCluster) {
		const file = "services:\n  web: {image: \"app:%d\", scale: 2, x-orch-canary: 1, deploy: {update_config: {monitor: 1s}}}\n"
		h.file(file, 1)
		h.want("deploy", exit.Done)
		h.want("deploy --force-recreate", exit.Done, "1 of 1 service changed")
		h.file(file, 2)
		h.want("deploy", exit.Done, "is paused at the canary")
		h.want("deploy --force-recreate", exit.Done, "shop-web was not recreated, because it is paused at the canary")
	})
}

// After an unfinished update, some tasks already have the settings of the old file. Deploying that file does not replace them by itself.
func TestRecreateAfterAnUnfinishedUpdate(t *testing.T) {
	const file = "services:\n  web: {image: \"app:1\", scale: 3, deploy: {update_config: {monitor: 1s}}}\n"
	withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
		h.file(file)
		h.want("deploy", exit.Done)
		h.want("update shop-web --env MODE=new --canary 1", exit.Done)
		old := h.containers()

		h.want("deploy --force-recreate", exit.Done)
		if got := h.containers(); slices.ContainsFunc(got, func(id string) bool { return slices.Contains(old, id) }) {
			t.Errorf("got the containers %q after --force-recreate, want none of %q", got, old)
		}
	})
}

func TestSkippedRecreateRunsNoPreStart(t *testing.T) {
	const file = `services:
  web:
    image: app:%d
    x-orch-canary: 1
    deploy: {replicas: 2, update_config: {monitor: 1s}}
    pre_start: [{command: work 1s 0}]
`
	withHookCluster(t, 1, func(_ *testing.T, h *hookCluster) {
		h.file(file, 1)
		h.want("deploy", exit.Done)
		h.want("deploy --force-recreate", exit.Done)
		h.wantWorks("shop-web-pre-start app:1", "shop-web-pre-start app:1")

		h.file(file, 2)
		h.want("deploy", exit.Done, "is paused at the canary")
		h.wantWorks("shop-web-pre-start app:2")

		h.want("deploy --force-recreate", exit.Done, "shop-web was not recreated")
		h.wantWorks()
		h.want("deploy --force-recreate --dry-run", exit.Done, "unchanged shop-web")
	})
}

func TestPullPolicies(t *testing.T) {
	withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
		const file = `services:
  web: {image: "app:%s", deploy: {update_config: {monitor: 1s}}}
  eager: {image: "app:1", pull_policy: always, deploy: {update_config: {monitor: 1s}}}
`
		push := h.withRegistry()
		h.file(file, "1")
		push("app:1", "0")
		h.want("deploy", exit.Done)
		for _, c := range []struct{ pushed, flags, web, eager string }{
			{"1", "--pull missing", "0", "0"},
			{"1", "--pull=never", "0", "0"},
			{"1", "--pull=false", "0", "1"},
			{"2", "--pull web", "2", "1"},
			{"3", "--pull always eager", "2", "3"},
			{"4", "--pull=true", "4", "4"},
		} {
			push("app:1", c.pushed)
			h.want("deploy "+c.flags, exit.Done)
			h.wantDigest("shop-web", c.web)
			h.wantDigest("shop-eager", c.eager)
		}
		h.want("deploy --pull=sometimes", exit.Usage, "always, missing or never")

		h.file(file, "2")
		push("app:2", "5")
		h.want("deploy --pull never", exit.Done)
		h.want("deploy --pull never", exit.Done, "is up to date")
		if got := h.job("shop-web"); got.Pull != "never" || got.Digest != "" {
			t.Errorf("got pull %s and the digest %q, want that no registry is asked", got.Pull, got.Digest)
		}

		h.file("services:\n  never: {image: \"app:1\"}\n  other: {image: \"app:1\"}\n")
		h.want("deploy --pull never", exit.Done, "1 of 1 service changed") // the service of that name
	})
}

func TestDeployTakesWhatWasPulled(t *testing.T) {
	withHookCluster(t, 2, func(t *testing.T, h *hookCluster) {
		const file = "services:\n  web: {image: \"app:%s\", scale: 2, deploy: {update_config: {monitor: 1s}}}\n"
		push := h.withRegistry()
		h.file(file, "1")
		push("app:1", "1")
		h.want("compose pull", exit.Done)
		h.want("deploy", exit.Done)
		push("app:1", "2")
		h.want("compose pull", exit.Done, "Pulled a newer image for web")
		h.wantDigest("shop-web", "1")
		h.want("jobs --format {{.Name}}", exit.Done)
		if got := h.out.String(); got != "shop-web\n" {
			t.Errorf("got the jobs %q, want only shop-web", got)
		}
		h.want("deploy", exit.Done)
		h.wantDigest("shop-web", "2")
		h.want("rollback -p shop", exit.Done)
		h.want("deploy", exit.Done, "is up to date")

		h.want("compose pull", exit.Done)
		push("app:1", "3")
		h.want("deploy --pull", exit.Done)
		h.want("deploy", exit.Done, "is up to date") // what was pulled is older

		h.file(file, "none")
		h.want("compose pull", exit.Error, "cannot pull app:none for web: on ")
		h.want("compose pull --ignore-pull-failures", exit.Done, "warning: cannot pull app:none")
	})
}

func TestRunStartsWhatItDependsOn(t *testing.T) {
	withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
		const file = `services:
  db: {image: "db:%d", deploy: {update_config: {monitor: 1s}}}
  migrate: {image: "app:1", command: work 20s 0, depends_on: [db]}
  web: {image: "app:1"}
  tools:
    image: "tools:1"
    profiles: [tools]
    command: work 1s 0
    depends_on: {migrate: {condition: service_completed_successfully}}
`
		run := func(flags string, texts ...string) {
			t.Helper()
			h.want("compose run -d "+flags+" tools", exit.Done, texts...)
			time.Sleep(5 * time.Second)
		}
		h.file(file, 1)
		run("--no-deps")
		h.wantWorks("shop-tools tools:1")
		run("", "2 of 2 services changed")
		if got := h.job("shop-migrate").Status.State; got != api.JobComplete {
			t.Errorf("migrate is %s, want complete", got)
		}
		h.wantWorks("shop-migrate app:1", "shop-tools tools:1")
		h.file(file, 2)
		run("")
		h.wantWorks("shop-migrate app:1", "shop-tools tools:1") // as with docker compose, a dependency that has exited runs again
		if got := h.job("shop-db").Image; got != "db:1" {
			t.Errorf("db has the image %s, want the one that it had", got)
		}
	})
}
