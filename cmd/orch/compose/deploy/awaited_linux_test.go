package deploy_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// awaitsMigration is a project that takes the exit code of its migration, and further keys for it.
const awaitsMigration = `services:
  migrate: {image: "app:1", command: work 1s %d, %s}
  web:
    image: "web:1"
    depends_on: {migrate: {condition: service_completed_successfully}}
    deploy: {update_config: {monitor: 1s}}
`

// wantRuns runs a command, and checks how often the migration starts until five minutes after it.
func (h *hookCluster) wantRuns(line string, code, want int) {
	h.T.Helper()
	since := h.Now()
	h.want(line, code)
	h.Pass(5 * time.Minute)

	isOther := func(task string) bool { return !strings.Contains(task, "shop-migrate") }
	if got := slices.DeleteFunc(h.Starts(since), isOther); len(got) != want {
		h.T.Fatalf("orch %s: got the starts %q, want %d", line, got, want)
	}
}

func TestFailedMigrationIsTriedOncePerDeploy(t *testing.T) {
	for keys, runs := range map[string]int{
		"":                               1,
		"deploy: {mode: replicated-job}": 1,
		"restart: 'on-failure:3'":        4,
		"deploy: {restart_policy: {condition: on-failure, max_attempts: 2}}": 3,
	} {
		t.Run(keys, func(t *testing.T) {
			withHookCluster(t, 3, func(t *testing.T, h *hookCluster) {
				h.file(awaitsMigration, 1, keys)
				h.wantRuns("deploy", exit.Failed, runs)
				h.wantRuns("deploy", exit.Failed, runs)
				h.file(awaitsMigration, 1, "x-orch-priority: 1, "+keys)
				h.wantRuns("compose up -d", exit.Failed, runs)

				// A version that fails does not bring back the one that has succeeded.
				h.file(awaitsMigration, 0, keys)
				h.wantRuns("deploy", exit.Done, 1)
				h.file(awaitsMigration, 2, keys)
				h.wantRuns("deploy", exit.Failed, runs)
			})
		})
	}
}

func TestCompletedMigrationRunsAgainOnlyOnRequest(t *testing.T) {
	withHookCluster(t, 2, func(t *testing.T, h *hookCluster) {
		h.file(awaitsMigration, 0, "restart: on-failure") // as 0.9.0 stores a service without this key
		h.wantRuns("deploy", exit.Done, 1)
		for _, keys := range []string{"", "", "labels: {team: data}", "mem_limit: 1g", "restart: 'on-failure:2'"} {
			h.file(awaitsMigration, 0, keys)
			h.wantRuns("deploy", exit.Done, 0)
		}

		h.wantRuns("deploy migrate", exit.Done, 1)
		h.wantRuns("deploy --force-recreate", exit.Done, 1)
		h.wantRuns("compose up -d", exit.Done, 1)
		h.file(awaitsMigration, 0, "environment: {STEP: '2'}")
		h.wantRuns("deploy", exit.Done, 1)
	})
}

func TestCompletedMigrationRunsAgainIfItMayHaveNewInput(t *testing.T) {
	const file = `x-orch-node-directory: n0:%s
services:
  migrate: {image: "app:1", pull_policy: never, command: work 1s 0, %s}
  web:
    image: "app:1"
    pull_policy: never
    environment: {RELEASE: "%d"}
    depends_on: {migrate: {condition: service_completed_successfully}}
    deploy: {update_config: {monitor: 1s}}
  db: {image: "db:1"}
`
	dir := t.TempDir()
	withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
		h.file(file, dir, "", 1)
		h.wantRuns("deploy", exit.Done, 1)
		h.wantRuns("deploy", exit.Done, 0)

		// The new tasks of web may get another image under the same tag.
		h.file(file, dir, "", 2)
		h.wantRuns("deploy", exit.Done, 1)
		h.wantRuns("deploy --force-recreate web", exit.Done, 1)

		h.wantRuns("rm shop-db", exit.Done, 0)
		h.wantRuns("deploy", exit.Done, 1)

		h.file(file, dir, "volumes: ['./sql:/sql']", 2)
		h.wantRuns("deploy", exit.Done, 1)
		h.wantRuns("deploy", exit.Done, 1)
	})
}

func TestBothKindsOfScheduleAreTriedOnce(t *testing.T) {
	for name, file := range map[string]string{
		"service": `services: {migrate: {image: "app:1", command: work 1s 1, x-orch-schedule: "0 1 * * *"}}`,
		"job":     `jobs: {migrate: {image: "app:1", command: work 1s 1, triggers: {schedule: ["0 1 * * *"]}}}`,
	} {
		t.Run(name, func(t *testing.T) {
			withHookCluster(t, 3, func(t *testing.T, h *hookCluster) {
				h.file("%s", file)
				h.wantRuns("deploy", exit.Done, 0)
				h.wantRuns("stop shop-migrate", exit.Done, 0)
				h.wantRuns("deploy", exit.Done, 0) // it only resumes the schedule

				since := h.Now()
				h.Kill(h.Nodes[:2]...)
				h.Pass(time.Hour)
				h.WantStarts(since, 1, "on the last node")
			})
		})
	}
}
