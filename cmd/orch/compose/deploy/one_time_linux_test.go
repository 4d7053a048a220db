package deploy_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// usesPassword is a project that takes the arguments of "work" for its migration, further keys for it, and further keys for web.
const usesPassword = `services:
  migrate: {image: "app:1", command: work %s, secrets: [password], %s}
  web: {image: "web:1", secrets: [password], deploy: {update_config: {monitor: 1s}}, %s}
secrets: {password: {external: true}}
`

const awaits = "depends_on: {migrate: {condition: service_completed_successfully}}"

// setPassword returns the command that gives the secret password a value.
func (h *hookCluster) setPassword(value string) string {
	file := filepath.Join(h.project, "password")
	testkit.Must(h.T, os.WriteFile(file, []byte(value), 0o600))
	return "secret set password " + file
}

// wantPassword checks the secret of the last container that has run "work".
func (h *hookCluster) wantPassword(want string) {
	h.T.Helper()
	h.mu.Lock()
	defer h.mu.Unlock()
	if got := string(h.works[len(h.works)-1].Secrets[0].Value); got != want {
		h.T.Fatalf("got the password %q, want %q", got, want)
	}
}

func TestNewSecretStartsNoServiceThatHasEnded(t *testing.T) {
	for name, c := range map[string]struct {
		work, keys, web string
		code, runs      int
		again           string
	}{
		"migration":                 {"1s 0", "", awaits, exit.Done, 1, "deploy migrate"},
		"failed migration":          {"1s 1", "", awaits, exit.Failed, 1, "deploy"},
		"migration without retries": {"1s 1", "restart: 'on-failure:1'", awaits, exit.Failed, 2, "restart shop-migrate"},
		"seed":                      {"1s 0", "", "", exit.Done, 1, "compose start migrate"},
		"failed seed":               {"1s 1", "restart: 'no'", "", exit.Failed, 1, "compose restart migrate"},
		"failed seed without keys":  {"1s 1", "", "", exit.Failed, 1, "deploy"},
	} {
		t.Run(name, func(t *testing.T) {
			withHookCluster(t, 2, func(t *testing.T, h *hookCluster) {
				h.file(usesPassword, c.work, c.keys, c.web)
				h.want(h.setPassword("first"), exit.Done)
				h.wantRuns("deploy", c.code, c.runs)

				h.wantRuns(h.setPassword("second"), exit.Done, 0)
				if got := h.out.String(); strings.Contains(got, "new value: shop-migrate") {
					t.Errorf("got\n%swant no restart of shop-migrate", got)
				}
				if got, want := h.out.String(), c.code == exit.Failed; strings.Contains(got, "orch restart shop-migrate") != want {
					t.Errorf("got\n%swant the advice to restart shop-migrate: %t", got, want)
				}

				code := c.code
				if strings.Contains(c.again, "restart") {
					code = exit.Done // a restart waits only until the task runs
				}
				h.wantRuns(c.again, code, c.runs)
				h.wantPassword("second")
			})
		})
	}
}

func TestNewSecretWaitsForTheNextRunOfAMigration(t *testing.T) {
	withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
		h.file(usesPassword, "1m 0", "", awaits)
		h.want(h.setPassword("first"), exit.Done)
		h.want("deploy --timeout 10s", exit.Waiting)
		h.wantRuns(h.setPassword("second"), exit.Done, 0)
		h.wantRuns("deploy", exit.Done, 1) // it creates web
		h.wantPassword("second")

		h.wantRuns(h.setPassword("third"), exit.Done, 0)
		if got := h.out.String(); !strings.Contains(got, "new value: shop-web\n") {
			t.Errorf("got\n%swant a restart of only shop-web", got)
		}
		h.wantRuns("deploy", exit.Done, 0)
		h.wantRuns("update shop-migrate -l team=data", exit.Done, 0)

		h.wantRuns("stop -p shop", exit.Done, 0)
		h.wantRuns(h.setPassword("fourth"), exit.Done, 0)
		h.wantRuns("compose start", exit.Done, 1)
		h.wantPassword("fourth")
	})
}

func TestNewSecretRestartsAFailedService(t *testing.T) {
	withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
		h.file(usesPassword, "1s 1", "restart: 'on-failure:1'", "")
		h.want(h.setPassword("wrong"), exit.Done)
		h.wantRuns("deploy", exit.Failed, 2)
		h.wantRuns(h.setPassword("right"), exit.Done, 2)
		h.wantPassword("right")
	})
}

func TestRepairStartsNoServiceThatHasEnded(t *testing.T) {
	withHookCluster(t, 3, func(t *testing.T, h *hookCluster) {
		h.file(awaitsMigration, 0, "deploy: {placement: {constraints: [node.hostname!=n0]}}")
		h.wantRuns("deploy", exit.Done, 1)

		owner := h.OwnerOf("shop-migrate.0")
		h.Crash(owner)
		h.wantRuns("jobs", exit.Done, 0)
		h.wantRuns("node rm --yes "+owner.Name, exit.Done, 0)
	})
}

func TestRollbackAfterAFailedMigrationLeavesTheProjectHealthy(t *testing.T) {
	const withoutMigration = "services: {web: {image: 'web:1', secrets: [password]}}\nsecrets: {password: {external: true}}"
	for name, c := range map[string]struct {
		keys, web string
		isNew     bool
	}{
		"migration":       {"", awaits, false},
		"first migration": {"", awaits, true},
		"batch job":       {"deploy: {mode: replicated-job}", awaits, false},
		"seed":            {"", "", false},
	} {
		t.Run(name, func(t *testing.T) {
			withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
				h.want(h.setPassword("first"), exit.Done)
				h.file(usesPassword, "1s 0", c.keys, c.web)
				if c.isNew {
					h.file(withoutMigration)
				}
				h.want("deploy", exit.Done)

				h.file(usesPassword, "1s 1", c.keys, c.web)
				h.wantRuns("deploy", exit.Failed, 1)
				h.want("rollback -p shop 1", exit.Done, "Stopped shop-migrate", "shop is running release 3")
				h.wantRuns(h.setPassword("second"), exit.Done, 0)
				h.want("status", exit.Done)

				h.wantRuns("deploy --atomic", exit.Failed, 1)
				h.want("status", exit.Done)

				h.file(usesPassword, "2s 0", c.keys, c.web)
				h.wantRuns("deploy", exit.Done, 1)
			})
		})
	}
}

func TestRollbackNamesAWorkerThatStaysDown(t *testing.T) {
	const file = "services: {worker: {image: 'app:1', command: work %s}}"
	withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
		h.file(file, "1h 0")
		h.want("deploy", exit.Done)
		h.file(file, "1s 0")
		h.want("deploy", exit.Done)
		h.Pass(time.Minute)

		h.want("rollback -p shop 1", exit.Done, "worker stays down", "orch rollback shop-worker")
		h.want("rollback shop-worker", exit.Done)
		h.Pass(time.Minute)
		if got := h.job("shop-worker").Status.State; got != api.JobRunning {
			t.Errorf("got the state %s after following the advice, want running", got)
		}
	})
}

func TestFailedMigrationKeepsSchedulesOnTheOldCode(t *testing.T) {
	const nightly = "services:\n  nightly: {image: 'app:%d', x-orch-schedule: '0 3 * * *'}\n"
	for name, services := range map[string]string{
		"awaited":   "  migrate: {image: 'app:1', command: work 20s %d}\n  web: {image: 'web:1', " + awaits + "}",
		"seed":      "  migrate: {image: 'app:1', command: work 2s %d}",
		"batch job": "  migrate: {image: 'app:1', command: work 20s %d, deploy: {mode: replicated-job}}",
		"pre_start": "  web: {image: 'web:1', restart: always, pre_start: [{command: work 20s %d}]}",
	} {
		t.Run(name, func(t *testing.T) {
			withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
				for _, step := range []struct {
					tag, result, code int
					want              string
				}{{1, 0, exit.Done, "app:1"}, {2, 1, exit.Failed, "app:1"}, {3, 0, exit.Done, "app:3"}} {
					h.file(nightly+services, step.tag, step.result)
					h.want("deploy", step.code)
					if got := h.job("shop-nightly").Image; got != step.want {
						t.Fatalf("after deploy %d: got the image %s, want %s", step.tag, got, step.want)
					}
				}
			})
		})
	}
}

func TestMigrationsMayDependOnSchedules(t *testing.T) {
	withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
		h.file(`services:
  daily: {image: "app:1", x-orch-schedule: "0 3 * * *"}
  weekly: {image: "app:1", x-orch-schedule: "0 3 * * 0"}
  seed: {image: "app:1", command: work 1s 0, depends_on: [daily]}
  web: {image: "web:1", pre_start: [{command: work 1s 0}], depends_on: [weekly]}
`)
		h.want("deploy", exit.Done)
		h.Pass(time.Minute)
		h.wantWeb(api.JobRunning, "web:1")
	})
}

func TestAutomaticRollbackStartsNoServiceThatHasCompleted(t *testing.T) {
	const file = "services: {migrate: {image: 'app:1', command: work %s, restart: 'no'}}"
	withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
		h.file(file, "5m 0")
		h.want("deploy", exit.Done)
		h.file(file, "1s 0")
		h.wantRuns("deploy", exit.Done, 1)
		h.file(file, "1s 1")
		h.wantRuns("deploy", exit.Failed, 1)
	})
}
