package deploy_test

import (
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// containers returns the node and the container of each task of shop-web.
func (h *hookCluster) containers() (all []string) {
	h.T.Helper()
	tasks, err := h.Nodes[0].Agent.Tasks(h.T.Context(), api.TaskFilter{Job: "shop-web"})
	testkit.Must(h.T, err)
	for _, t := range tasks {
		all = append(all, t.NodeName+"/"+t.ContainerID)
	}
	return all
}

func TestRestartKeepsTheContainers(t *testing.T) {
	withHookCluster(t, 3, func(t *testing.T, h *hookCluster) {
		h.Script(fake.Behaviour{StopTakes: time.Hour, StartTakes: time.Second})
		h.release("web: image: app:1, scale: 3, stop_grace_period: 5s")
		want := h.containers()

		for line, grace := range map[string]time.Duration{
			"compose restart": 5 * time.Second, "compose restart -t 2 web": 2 * time.Second,
			"restart --in-place -d shop-web": 5 * time.Second,
		} {
			since := h.Now()
			h.want(line, exit.Done)
			h.Pass(10 * time.Second)
			if got := h.containers(); !slices.Equal(got, want) {
				t.Fatalf("%s: got the containers %q, want %q", line, got, want)
			}

			stops, ends := h.events("shop-web", fake.Stopping, since), h.events("shop-web", fake.Ended, since)
			starts := h.events("shop-web", fake.Ran, since)
			if len(stops) != 3 || len(ends) != 3 || len(starts) != 3 {
				t.Fatalf("%s: got %d stops, %d exits and %d starts, want 3 of each", line, len(stops), len(ends), len(starts))
			}
			for i := range 3 {
				if got := ends[i].At.Sub(stops[i].At).Round(time.Second); got != grace {
					t.Errorf("%s: got a kill after %s, want %s", line, got, grace)
				}
				if i > 0 && stops[i].At.Before(starts[i-1].At) {
					t.Errorf("%s: got two tasks down at once, want one", line)
				}
			}
		}

		h.want("deploy --force-recreate", exit.Done)
		if got := h.containers(); slices.ContainsFunc(got, func(id string) bool { return slices.Contains(want, id) }) {
			t.Errorf("got the containers %q after --force-recreate, want none of %q", got, want)
		}
	})
}

func TestRestartEndsAtTheFirstTaskThatFails(t *testing.T) {
	withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
		h.release("web: image: app:1, scale: 2")
		want := h.containers()[1]
		h.Script(fake.Behaviour{Ends: true, RunFor: time.Second / 2, ExitCode: 1, Output: []string{"bad config"}})

		since := h.Now()
		h.want("restart --in-place shop-web", exit.Failed, "bad config", "Not restarted: shop-web.1")
		if got, stops := h.containers()[1], len(h.events("shop-web", fake.Stopping, since)); got != want || stops != 1 {
			t.Errorf("got %d stops and the second container %s, want 1 and %s", stops, got, want)
		}
	})
}

// interruptPreStart leaves shop-web stopped, and its step running for about 20 more seconds.
func (h *hookCluster) interruptPreStart(image string) {
	h.T.Helper()
	h.file(migratesData, image, 0, "25s 0")
	h.run("deploy", 8*time.Second)
	h.wantWeb(api.JobStopped, "app:1")
}

func TestStartWaitsForPreStart(t *testing.T) {
	withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
		defer h.forbidTwoWriters()
		h.file(migratesData, "app:1", 0, "1s 0")
		h.want("deploy", exit.Done)

		for _, line := range []string{"compose start", "compose restart web", "compose up -d --no-recreate", "restart -p shop"} {
			h.interruptPreStart("app:2")
			h.want("restart --timeout 1s shop-web", exit.Waiting, "shop-web-pre-start has not finished")
			h.want(line, exit.Done, "Waiting for shop-web-pre-start")
			h.wantWeb(api.JobRunning, "app:1")
		}

		// The step has no label for a service that was stopped before the deploy.
		h.want("compose stop", exit.Done)
		h.interruptPreStart("app:2")
		h.want("compose start", exit.Done, "Waiting for shop-web-pre-start")
	})
}

func TestStartWaitsForTheDeployThatRunsPreStart(t *testing.T) {
	withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
		defer h.forbidTwoWriters()
		h.file(migratesData, "app:1", 0, "1s 0")
		h.want("deploy", exit.Done)

		h.file(migratesData, "app:2", 0, "15s 0}, {command: work 15s 0")
		other := &hookCluster{Cluster: h.Cluster, dial: h.dial, project: h.project}
		code := make(chan int, 1)
		go func() { code <- other.run("deploy", 3*time.Minute) }()
		time.Sleep(8 * time.Second)

		h.want("compose start", exit.Done, "Waiting for the deploy of shop")
		if got := <-code; got != exit.Done {
			t.Errorf("the deploy has the exit code %d, want 0", got)
		}
		h.wantWeb(api.JobRunning, "app:2")
	})
}

const sameContainers, newContainers = false, true

// wantContainers runs a command that must succeed and print the texts, and checks whether it has given shop-web other containers.
func (h *hookCluster) wantContainers(line string, wantNew bool, texts ...string) {
	h.T.Helper()
	last := func() string {
		starts := h.events("shop-web", fake.Ran, time.Time{})
		return starts[len(starts)-1].ID
	}

	before := last()
	h.want(line, exit.Done, texts...)
	if gotNew := last() != before; gotNew != wantNew {
		h.T.Fatalf("orch %s: got a new container = %t, want %t", line, gotNew, wantNew)
	}
}

func TestWhichCommandsGiveNewContainers(t *testing.T) {
	commands := []struct {
		line    string
		wantNew bool
	}{
		{"compose up -d --force-recreate", newContainers}, {"restart shop-web", newContainers}, {"compose restart", sameContainers},
		{"restart --in-place shop-web", sameContainers}, {"compose start", sameContainers}, {"compose up -d", sameContainers},
	}

	for _, state := range []string{"running", "stopped", "exited"} {
		t.Run(state, func(t *testing.T) {
			withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
				h.Script(fake.Behaviour{Ends: state == "exited", RunFor: time.Minute})
				h.file("services: {web: {image: 'app:1', restart: 'no', volumes: ['data:/data']}}\nvolumes: {data: {}}")
				h.want("deploy", exit.Done)

				for _, command := range commands {
					for range 3 {
						if state == "stopped" {
							h.want("compose stop", exit.Done)
						}
						h.Pass(2 * time.Minute)
						h.wantContainers(command.line, command.wantNew)
					}
				}
			})
		})
	}
}

func TestKillSignalsAllReplicas(t *testing.T) {
	withHookCluster(t, 3, func(t *testing.T, h *hookCluster) {
		h.release("web: image: app:1, scale: 3", "db: image: db:1")
		since := h.Now()
		h.wantContainers("compose kill -s HUP web", sameContainers)

		for job, want := range map[string]int{"shop-web": 3, "shop-db": 0} {
			if got := len(h.events(job, fake.Signaled, since)); got != want {
				t.Errorf("got %d signals for %s, want %d", got, job, want)
			}
		}
	})
}
