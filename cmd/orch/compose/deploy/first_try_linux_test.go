package deploy_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// unawaited is a project that takes the arguments of "work" for its only service, and further keys for it.
const unawaited = "services: {migrate: {image: 'app:1', command: work %s, %s}}"

// wantRetries checks that the cluster keeps starting shop-migrate.
func (h *hookCluster) wantRetries() {
	h.T.Helper()
	since := h.Now()
	h.Pass(15 * time.Minute)
	if got := h.events("shop-migrate", fake.Ran, since); len(got) < 3 {
		h.T.Fatalf("got %d starts, want at least 3", len(got))
	}
}

// setHealth gives the running containers of an image that health.
func (h *hookCluster) setHealth(image string, health runtime.Health, report string) {
	h.T.Helper()
	var task api.Task
	h.Within(time.Minute, image+" runs", func() string {
		tasks, _ := h.Nodes[0].Agent.Tasks(h.T.Context(), api.TaskFilter{})
		for _, task = range tasks {
			if task.Image == image && task.State == api.Running {
				return ""
			}
		}
		return "it does not"
	})
	h.ByID(task.Node).Engine.SetHealth(task.ContainerID, health, report)
}

func TestServiceWithoutRestartIsTriedOnce(t *testing.T) {
	withHookCluster(t, 3, func(t *testing.T, h *hookCluster) {
		h.file(unawaited, "1s 1", "")
		h.want("deploy", exit.Failed, "not restarted, because", "will not be retried", "no such column")
		h.wantRuns("deploy", exit.Failed, 1)
		h.wantRuns("restart --detach shop-migrate", exit.Done, 1)

		// A quick success does not show that the service is meant to keep running.
		h.file(unawaited, "1s 0", "")
		h.wantRuns("deploy", exit.Done, 1)
		h.file(unawaited, "9s 1", "")
		h.wantRuns("deploy", exit.Failed, 1)

		h.file(unawaited, "9s 1", "restart: on-failure")
		h.want("deploy --detach", exit.Done)
		h.wantRetries()

		h.file(unawaited, "1s 1", "restart: always")
		h.want("deploy --detach", exit.Done)
		h.file(unawaited, "2s 1", "")
		h.want("deploy", exit.Failed)
		h.wantRuns("jobs", exit.Done, 0)
	})
}

func TestServiceWithoutRestartHealsOnceItHasWorked(t *testing.T) {
	for name, prepare := range map[string]func(*hookCluster){
		"has deploy": func(h *hookCluster) {
			h.file(unawaited, "1s 1", "deploy: {replicas: 1}")
		},
		"runs for ten seconds": func(h *hookCluster) {
			h.file(unawaited, "10s 1", "")
		},
		"an earlier version has run": func(h *hookCluster) {
			h.file(unawaited, "1h 0", "")
			h.want("deploy", exit.Done)
			h.want("stop -p shop", exit.Done)
			h.file(unawaited, "1s 1", "")
		},
		"an earlier version was healthy": func(h *hookCluster) {
			h.file(unawaited, "5s 0", "")
			h.want("deploy --detach", exit.Done)
			h.setHealth("app:1", runtime.Healthy, "")
			h.Pass(time.Minute)
			h.file(unawaited, "1s 1", "")
		},
		"stored without the label": func(h *hookCluster) {
			h.file(unawaited, "1s 0", "restart: on-failure") // as 0.10.0 stores a service without this key
			h.want("deploy", exit.Done)
			h.file(unawaited, "1s 0", "")
			h.want("deploy --dry-run", exit.Done, "unchanged shop-migrate")
			h.file(unawaited, "1s 1", "")
		},
	} {
		t.Run(name, func(t *testing.T) {
			withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
				prepare(h)
				h.want("deploy --detach", exit.Done)
				h.wantRetries()
			})
		})
	}
}

func TestNewTasksOfAServiceThatHasWorkedAreRestarted(t *testing.T) {
	withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
		h.file(unawaited, "1h 0", "")
		h.want("deploy", exit.Done)
		h.Script(fake.Behaviour{Ends: true, RunFor: time.Second, ExitCode: 1})
		h.want("scale --detach shop-migrate=2", exit.Done)
		h.wantRetries()
	})
}

func TestServiceThatCouldNotStartIsRetried(t *testing.T) {
	withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
		h.file("services: {web: {image: 'app:none'}}")
		h.want("deploy", exit.Failed)
		h.Script(fake.Behaviour{})
		h.Pass(5 * time.Minute)
		h.wantWeb(api.JobRunning, "app:none")
	})
}

func TestUnhealthyUpdateOfASingleWorkerFailsAfterAMinute(t *testing.T) {
	for name, c := range map[string]struct {
		keys      string
		behaviour fake.Behaviour
		want      string
	}{
		"worker":               {"", fake.Behaviour{}, "app:1"},
		"worker with restart":  {"restart: always", fake.Behaviour{StopTakes: 5 * time.Second}, "app:1"},
		"worker with data":     {"volumes: ['data:/data']", fake.Behaviour{}, "app:2"},
		"server":               {"", fake.Behaviour{Listens: []uint16{80}}, "app:2"},
		"server with a VOLUME": {"", fake.Behaviour{Listens: []uint16{80}, AnonymousPaths: []string{"/data"}}, "app:2"},
	} {
		t.Run(name, func(t *testing.T) {
			const file = "services: {web: {image: 'app:%d', %s}}\nvolumes: {data: {}}"
			withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
				c.behaviour.HealthyAfter = time.Second
				h.Script(c.behaviour)
				h.file(file, 1, c.keys)
				h.want("deploy", exit.Done)

				next := c.behaviour
				next.HealthyAfter = time.Hour
				h.Play(func(s runtime.Spec) fake.Behaviour {
					return map[string]fake.Behaviour{"app:1": c.behaviour, "app:2": next}[s.Image]
				})
				h.file(file, 2, c.keys)
				h.want("deploy --detach", exit.Done)
				h.Pass(90 * time.Second) // the start period does not count
				h.setHealth("app:2", runtime.Unhealthy, "no heartbeat")

				since := h.Now()
				h.Pass(55 * time.Second)
				if got := h.events("shop-web", fake.Stopping, since); len(got) > 0 {
					t.Fatalf("got %d stops within the minute, want none", len(got))
				}

				h.Pass(20 * time.Second)
				stops := h.events("shop-web", fake.Stopping, since)
				if got := h.job("shop-web").Image; got != c.want || got == "app:2" && len(stops) > 0 {
					t.Errorf("got the image %s after %d stops, want %s", got, len(stops), c.want)
				}
			})
		})
	}
}

func TestMissingProgramOfAHealthCheck(t *testing.T) {
	const (
		file    = "services:\n  db: {image: 'db:1', %s}\n  web: {image: 'web:1', depends_on: {db: {condition: %s}}}"
		check   = "healthcheck: {test: [CMD, pg_isredy], interval: 5s, retries: 4}"
		missing = "the health check cannot run: the image has no pg_isredy"
	)
	for name, c := range map[string]struct {
		keys, condition, command string
		isInstalled              bool
		code                     int
	}{
		"wait":              {check, "service_started", "compose up -d --wait", false, exit.Failed},
		"service_healthy":   {check, "service_healthy", "deploy", false, exit.Failed},
		"nobody waits":      {check, "service_started", "deploy", false, exit.Done},
		"the image's check": {"healthcheck: {interval: 5s}", "service_healthy", "deploy", false, exit.Done},
		"installed late":    {check, "service_healthy", "deploy", true, exit.Done},
	} {
		t.Run(name, func(t *testing.T) {
			withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
				h.file(file, c.keys, c.condition)
				h.want("deploy --detach db", exit.Done)
				h.setHealth("db:1", "", missing)
				if c.isInstalled {
					time.AfterFunc(15*time.Second, func() { h.setHealth("db:1", runtime.Healthy, "") })
					h.want(c.command, c.code)
				} else {
					h.want(c.command, c.code, missing)
				}

				if got := h.job("shop-db").Status.State; got != api.JobRunning {
					t.Errorf("got the state %s, want %s", got, api.JobRunning)
				}
			})
		})
	}
}
