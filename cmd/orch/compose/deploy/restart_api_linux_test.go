package deploy_test

import (
	"maps"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// The dashboard and other clients of the API do not wait for a step, so the node refuses them.
func TestAPIStartsNoServiceDuringPreStart(t *testing.T) {
	withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
		defer h.forbidTwoWriters()
		h.file(migratesData, "app:1", 0, "1s 0")
		h.want("deploy", exit.Done)
		h.interruptPreStart("app:2")

		agent := h.Nodes[0].Agent
		h.Refused(api.VolumeInUse)(agent.Restart(t.Context(), "shop-web", api.WriteOptions{}))
		h.Pass(30 * time.Second)
		h.Did(agent.Restart(t.Context(), "shop-web", api.WriteOptions{}))
		h.wantWeb(api.JobRunning, "app:1")
	})
}

func TestLeftoverStepFailsBesideItsService(t *testing.T) {
	const file = `services:
  web:
    image: app:1
    volumes: [%q]
    deploy: {update_config: {monitor: 1s}}
    pre_start: [{command: work 1s %d, volumes: [%q]}]
volumes: {data: {}}
`
	for name, c := range map[string]struct {
		service, step string // their mounts
		stopsService  bool
		wantBlocked   bool
	}{
		"same volume":     {service: "data:/data", step: "data:/data", wantBlocked: true},
		"same directory":  {service: "./data:/data", step: "./data:/data", wantBlocked: true},
		"step only reads": {service: "data:/data", step: "data:/data:ro"},
		"stopped service": {service: "data:/data", step: "data:/data", stopsService: true},
	} {
		t.Run(name, func(t *testing.T) {
			withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
				agent := h.Nodes[0].Agent
				h.dial = agent.ServeLocalAPI()
				h.file(file, c.service, 0, c.step)
				h.want("deploy", exit.Done)
				h.file(file, c.service, 1, c.step)
				h.want("deploy", exit.Failed)
				if c.stopsService {
					h.want("stop shop-web", exit.Done)
				}

				since := h.Now()
				_, err := agent.Restart(t.Context(), "shop-web-pre-start", api.WriteOptions{})
				if got := api.CodeOf(err) == api.StepBlocked; got != c.wantBlocked || !got && err != nil {
					t.Fatalf("got the error %v, want it blocked: %t", err, c.wantBlocked)
				}

				// The step's node also holds back a step that a client has forced.
				if c.wantBlocked {
					step, err := agent.Job(t.Context(), "shop-web-pre-start")
					testkit.Must(t, err)
					step.Env = map[string]string{"AGAIN": "1"}
					h.Did(agent.Put(t.Context(), step.Spec(), api.WriteOptions{Accept: api.Risks(api.WarnStepBlocked)}))
				}
				h.Pass(5 * time.Second)
				task, err := agent.Task(t.Context(), "shop-web-pre-start.0")
				testkit.Must(t, err)
				if got := task.State == api.Failed && strings.Contains(task.Reason, "while job shop-web uses it"); got != c.wantBlocked {
					t.Errorf("got a task that is %s (%s), want it blocked: %t", task.State, task.Reason, c.wantBlocked)
				}
				if got := h.events("shop-web", fake.Stopping, since); len(got) > 0 {
					t.Errorf("got %d stops of the service, want none", len(got))
				}

				// A blocked step must not run later either.
				h.want("stop shop-web", exit.Done)
				h.Pass(2 * time.Minute)
				if got := h.events("shop-web-pre-start", fake.Ran, since); (len(got) == 0) != c.wantBlocked {
					t.Errorf("got %d runs of the step, want it blocked: %t", len(got), c.wantBlocked)
				}
			})
		})
	}
}

// A step's record may reach its node before the record that stops its service.
func TestStepWaitsForTheStopOfItsService(t *testing.T) {
	withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
		defer h.forbidTwoWriters()
		h.file(migratesData, "app:1", 0, "1s 0")
		h.want("deploy", exit.Done)
		h.file(migratesData, "app:2", 0, "1s 1")
		h.want("deploy", exit.Failed)

		agent := h.Nodes[0].Agent
		service, err := agent.Job(t.Context(), "shop-web")
		testkit.Must(t, err)
		step, err := agent.Job(t.Context(), "shop-web-pre-start")
		testkit.Must(t, err)
		step.Command = []string{"work", "1s", "0"}
		step.Labels = maps.Clone(step.Labels)
		step.Labels[api.LabelPreStartStops] = strconv.FormatUint(service.Generation+1, 10)
		h.Did(agent.Put(t.Context(), step.Spec(), api.WriteOptions{Accept: api.Risks(api.WarnStepBlocked)}))

		h.Pass(20 * time.Second)
		h.want("stop shop-web", exit.Done)
		h.want("wait --for complete shop-web-pre-start", exit.Done)
	})
}
