package deploy_test

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/commands"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// A hookCluster runs commands on whole nodes, with the file of the project shop. The command "work D CODE" of a container ends after D
// with that code. Otherwise the image app:bad crashes. The image app:none does not exist.
type hookCluster struct {
	*peertest.Cluster
	dial    rest.DialFunc
	project string // its directory; that of the cluster may be below /dev, of which no files are sent

	mu    sync.Mutex
	out   strings.Builder // of the last command
	works []runtime.Spec  // the containers that have run "work"
}

func withHookCluster(t *testing.T, nodes int, f func(*testing.T, *hookCluster)) {
	peertest.Test(t, peertest.Options{Nodes: nodes, Volumes: true, Silent: true, OwnOracle: true}, func(t *testing.T, c *peertest.Cluster) {
		h := &hookCluster{Cluster: c, project: t.TempDir(), dial: c.Nodes[0].Agent.ServeAPI()}
		c.Play(h.behaviour)
		f(t, h)
	})
}

func (h *hookCluster) behaviour(s runtime.Spec) fake.Behaviour {
	switch {
	case s.Image == "app:none":
		return fake.Behaviour{StartErr: os.ErrNotExist}
	case len(s.Command) == 3 && s.Command[0] == "work":
		h.mu.Lock()
		defer h.mu.Unlock()
		fetched := func(o runtime.Spec) bool { return maps.Equal(o.Env, s.Env) } // the variables name the attempt
		if !slices.ContainsFunc(h.works, fetched) {
			h.works = append(h.works, s)
		}
		takes, _ := time.ParseDuration(s.Command[1])
		code := int(s.Command[2][0] - '0')
		return fake.Behaviour{Ends: !s.Options.Attended, RunFor: takes, ExitCode: code, Output: []string{"no such column"}}
	case s.Image == "app:bad" && !s.Options.Attended:
		return fake.Behaviour{Ends: true, RunFor: time.Second / 2, ExitCode: 1}
	}
	return fake.Behaviour{}
}

func (h *hookCluster) Write(b []byte) (int, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.out.Write(b)
}

// file writes the Compose file.
func (h *hookCluster) file(format string, args ...any) {
	testkit.Must(h.T, os.WriteFile(filepath.Join(h.project, "compose.yaml"), fmt.Appendf([]byte("name: shop\n"), format, args...), 0o644))
}

// run runs a command, interrupts it after limit, and returns its exit code.
func (h *hookCluster) run(line string, limit time.Duration) int {
	ctx, cancel := context.WithCancel(h.T.Context())
	defer cancel()
	defer time.AfterFunc(limit, cancel).Stop()
	h.out.Reset()
	code := commands.Run(ctx, commands.Call{
		Args: strings.Fields(line), Stdin: strings.NewReader(""), Stdout: h, Stderr: h, Dial: h.dial,
		Environ: []string{"COMPOSE_FILE=" + filepath.Join(h.project, "compose.yaml"), "HOME=" + h.project},
	})
	h.T.Logf("orch %s: exit code %d\n%s", line, code, &h.out)
	return code
}

// want runs a command, which has to end with that code and to print the texts.
func (h *hookCluster) want(line string, code int, texts ...string) {
	h.T.Helper()
	got := h.run(line, 3*time.Minute)
	if got != code || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(h.out.String(), text) }) {
		h.T.Fatalf("orch %s: got the exit code %d, want %d and %q", line, got, code, texts)
	}
}

// wantWorks checks the jobs and images that have run "work" since the last call.
func (h *hookCluster) wantWorks(want ...string) {
	h.T.Helper()
	h.mu.Lock()
	defer h.mu.Unlock()
	var got []string
	for _, s := range h.works {
		name, _, _ := strings.Cut(s.Labels.Job, "-run-")
		got = append(got, name+" "+s.Image)
	}
	h.works = nil
	if !slices.Equal(got, want) {
		h.T.Fatalf("got the runs %q, want %q", got, want)
	}
}

// wantWeb waits until shop-web is in that state with that image.
func (h *hookCluster) wantWeb(state api.JobState, image string) {
	h.T.Helper()
	h.Within(time.Minute, "shop-web is "+string(state)+" with "+image,
		peertest.JobIs(h.Live()[:1], "shop-web", func(j api.Job) bool { return j.Image == image && j.Status.State == state }))
}

// events returns what has happened since a time to the containers of a job.
func (h *hookCluster) events(job string, event fake.Event, since time.Time) []peertest.Entry {
	return slices.DeleteFunc(h.History(), func(e peertest.Entry) bool {
		return e.Labels.Job != job || e.Event != event || e.At.Before(since)
	})
}

func TestPreStartRunsOnceForARelease(t *testing.T) {
	const file = `services:
  web:
    image: %s
    deploy: {replicas: %d, update_config: {monitor: 1s}}
    pre_start: [{command: work 1s %d}, {image: "seed:1", command: work 1s 0}]
`
	withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
		h.file(file, "app:1", 2, 0)
		h.want("deploy --dry-run", 0, "dry run: run shop-web-pre-start-2")
		h.want("deploy", 0)
		h.wantWorks("shop-web-pre-start app:1", "shop-web-pre-start-2 seed:1")
		h.want("deploy", 0, "is up to date")
		h.file(file, "app:1", 3, 0)
		h.want("deploy", 0)
		h.wantWorks()

		since := h.Now()
		h.file(file, "app:2", 3, 1)
		h.want("deploy", exit.Failed, "no such column", "shop-web was not changed")
		h.wantWorks("shop-web-pre-start app:2")
		if got := h.events("shop-web", fake.Stopping, since); len(got) > 0 {
			t.Errorf("got %d stops of the old version, want none", len(got))
		}
		h.want("restart -p shop", 0)
		h.wantWorks()
		h.wantWeb(api.JobRunning, "app:1")

		h.file("services: {web: {image: 'app:2', pre_start: [{command: work 1s 0, platform: linux/s390x}]}}")
		h.want("deploy", exit.Waiting, "No node can run shop-web-pre-start")
		h.file("services: {web: {image: 'app:2', pre_start: [{command: hang}]}}")
		h.want("deploy --timeout 2s", exit.Waiting, "To stop: orch stop shop-web-pre-start")
		h.want("stop shop-web-pre-start", 0)

		h.file(file, "app:2", 1, 0)
		h.want("deploy", 0)
		h.wantWorks("shop-web-pre-start app:2", "shop-web-pre-start-2 seed:1")
		if jobs, err := h.Nodes[0].Agent.Jobs(t.Context()); err != nil || len(jobs) != 1 {
			t.Errorf("got %d jobs and the error %v, want only the service", len(jobs), err)
		}
		h.want("rollback -p shop", 0)
		h.wantWeb(api.JobRunning, "app:1")
		h.wantWorks()
	})
}

func TestPreStartWithFilesOfThisMachine(t *testing.T) {
	withHookCluster(t, 2, func(t *testing.T, h *hookCluster) {
		for i, sql := range []string{"create", "alter"} {
			home := h.Nodes[i]
			h.dial = home.Agent.ServeLocalAPI()
			if i > 0 {
				h.want("update shop-web --constraint node.id=="+string(home.ID)+" -d", 0)
				h.want("move --without-data shop-web.0 "+home.Name, 0)
			}
			testkit.Must(t, os.WriteFile(filepath.Join(h.project, "next.sql"), []byte(sql), 0o644))
			h.file(`services:
  web:
    image: app:1
    volumes: ["./uploads:/uploads"]
    deploy: {update_config: {monitor: 1s}}
    pre_start: [{command: work 1s 0, configs: [sql]}]
configs: {sql: {file: next.sql}}
`)
			h.want("deploy --dry-run", 0, "run shop-web-pre-start")
			h.want("deploy", 0)
			h.want("deploy", 0, "is up to date")
			if got := h.works[0].Labels.Node; got != home.ID {
				t.Errorf("the step ran on %s, want %s, which has the directory of its service", got, home.ID)
			}
			h.wantWorks("shop-web-pre-start app:1")
		}
	})
}

// migratesData is a project whose step writes to the volume of its service. It takes the image, the copies and the arguments of "work".
const migratesData = `services:
  web:
    image: %s
    volumes: ["data:/data"]
    deploy: {update_config: {monitor: 2s}}
    pre_start: [{command: work %[3]s}]
volumes: {data: {x-orch-copies: %[2]d}}
`

// forbidTwoWriters fails the test if a container starts while another one writes to shop_data, or on another node than the first.
func (h *hookCluster) forbidTwoWriters() {
	home, writer := api.NodeID(""), ""
	for _, e := range h.History() {
		fetchesImage := e.Labels.StopTimeout == 0
		switch {
		case fetchesImage:
		case e.Event == fake.Ran && (writer != "" || home != "" && e.Node.ID != home):
			h.T.Errorf("%s starts on %s beside %q, want it alone on %s", e.Labels.Task(), e.Node.ID, writer, home)
		case e.Event == fake.Ran:
			home, writer = e.Node.ID, e.ID
		case e.Event == fake.Ended:
			writer = ""
		}
	}
}

func TestPreStartOnTheDataOfItsService(t *testing.T) {
	withHookCluster(t, 3, func(t *testing.T, h *hookCluster) {
		defer h.forbidTwoWriters()
		h.file(migratesData, "app:1", 1, "1s 0")
		h.want("deploy", 0)
		h.file(migratesData, "app:2", 1, "1s 1")
		h.want("deploy", exit.Failed, "Stopping job shop-web first", "Restarting shop-web")
		h.wantWeb(api.JobRunning, "app:1")

		since := h.Now()
		h.file(migratesData, "app:none", 1, "1s 0")
		h.want("deploy", exit.Failed)
		if got := h.events("shop-web", fake.Stopping, since); len(got) > 0 {
			t.Errorf("got %d stops for an image that does not exist, want none", len(got))
		}
		h.file(migratesData, "app:bad", 1, "1s 0")
		h.want("deploy", exit.Failed, "Rolled back")
		h.wantWeb(api.JobRunning, "app:1")
		h.file(migratesData, "app:3", 1, "1s 0")
		h.want("deploy", 0)
		h.wantWeb(api.JobRunning, "app:3")
	})
}

func TestPreStartOutlivesItsDeploy(t *testing.T) {
	withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
		defer h.forbidTwoWriters()
		h.file(migratesData, "app:1", 0, "1s 0")
		h.want("deploy", 0)
		h.file(migratesData, "app:2", 0, "15s 0")
		h.run("deploy", 8*time.Second)
		h.wantWeb(api.JobStopped, "app:1")

		since := h.Now()
		h.file(migratesData, "app:3", 0, "1s 1")
		h.want("deploy", exit.Failed, "started by an earlier deploy", "Restarting shop-web")
		h.wantWorks("shop-web-pre-start app:1", "shop-web-pre-start app:2", "shop-web-pre-start app:3")
		if got := h.events("shop-web-pre-start", fake.Stopping, since); len(got) > 0 {
			t.Errorf("got %d stops of a migration, want none", len(got))
		}

		h.file(migratesData, "app:2", 0, "10s 0")
		h.want("deploy --timeout 5s", exit.Waiting, "shop-web stays stopped", "web (stopped)")
		h.Pass(45 * time.Second)
		h.run("status", time.Minute)
		if want := "shop-web was stopped for its pre_start"; !strings.Contains(h.out.String(), want) {
			t.Errorf("orch status does not say %q", want)
		}
		h.want("deploy", 0)
		h.wantWeb(api.JobRunning, "app:2")

		h.file(migratesData, "app:4", 0, "15s 0")
		h.want("deploy --atomic --timeout 5s", exit.Waiting, "started by an earlier deploy")
		h.wantWeb(api.JobRunning, "app:2")
	})
}

func TestNodeIsLostDuringPreStart(t *testing.T) {
	withHookCluster(t, 3, func(t *testing.T, h *hookCluster) {
		h.file(migratesData, "app:1", 2, "1s 0")
		h.want("deploy", 0)
		h.Pass(20 * time.Second)
		home := h.OwnerOf("shop-web.0")
		h.dial = h.Rest(home)[0].Agent.ServeAPI()
		h.file(migratesData, "app:2", 2, "1h 0")
		code := make(chan int)
		go func() { code <- h.run("deploy --timeout 30s", 5*time.Minute) }()
		time.Sleep(15 * time.Second)
		h.Crash(home)
		since := h.Now()
		if got := <-code; got != exit.Waiting || !strings.Contains(h.out.String(), "web (stopped)") {
			t.Errorf("got the exit code %d, want %d and a word that web is stopped", got, exit.Waiting)
		}
		h.WantStarts(since, 0, "while the step may still write")
		h.wantWorks("shop-web-pre-start app:1", "shop-web-pre-start app:2")

		h.want("stop shop-web-pre-start", 0)
		h.Pass(2 * time.Minute) // until a copy may take over
		h.file(migratesData, "app:2", 2, "1s 0")
		h.want("deploy", exit.Waiting, "No node can run", "Restarting shop-web") // a copy takes over for the service, not for a step
		h.wantWeb(api.JobRunning, "app:1")
	})
}

func TestPostStartAndPreStop(t *testing.T) {
	peertest.Short(t)
	const file = `services:
  web:
    image: %s
    stop_grace_period: 5s
    deploy: {update_config: {monitor: 1s}}
    post_start: [{command: "true"}, {command: %q}]
    pre_stop: [{command: wait}]
`
	withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
		h.file(file, "app:1", "true")
		h.want("deploy", 0)
		h.file(file, "app:2", "false no cache")
		h.want("deploy", exit.Failed, "post_start failed: false exited with code 1: false no cache")
		h.wantWeb(api.JobRunning, "app:1")

		since := h.Now()
		h.want("rm -p shop", 0)
		stops := h.events("shop-web", fake.Stopping, since)
		if len(stops) != 1 || stops[0].At.Sub(since).Round(5*time.Second) != 5*time.Second {
			t.Errorf("got the stops %v, want one 5s after %v, when pre_stop is given up", stops, since)
		}

		h.file(file, "app:3", "wait")
		h.want("deploy --timeout 3s", exit.Waiting, "running post_start")
		since = h.Now()
		h.Restart(h.Nodes[0])
		h.Within(time.Minute, "the task whose hook was cut short starts again", h.StartsReach(since, 1))
	})
}

func TestRunLikeWhatIsNotDeployed(t *testing.T) {
	withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
		testkit.Must(t, os.WriteFile(filepath.Join(h.project, "tools.conf"), []byte("verbose"), 0o644))
		h.file(`services:
  db: {image: "db:1", deploy: {update_config: {monitor: 1s}}}
  tools: {image: "tools:1", profiles: [debug], depends_on: [db], volumes: ["./tools.conf:/tools.conf:ro"]}
jobs:
  dump: {image: "dump:1", command: work 1s 0, triggers: {manual: true}}
  migrate: {image: "app:1", command: work 5s 0, depends_on: [dump], triggers: {manual: true}}
  report: {image: "app:1", triggers: {manual: false, schedule: ["0 3 * * *"]}}
`)
		h.want("run --like tools", 125, "orch deploy db")
		h.want("deploy", 0, "shop-report")
		h.wantWorks()
		h.want("run --like tools work 5s 3", 3)
		if got := h.works[0].Secrets; len(got) != 1 || string(got[0].Value) != "verbose" {
			t.Errorf("got the files %v, want tools.conf", got)
		}
		h.want("run --like migrate", 0)
		h.wantWorks("shop-tools tools:1", "shop-dump dump:1", "shop-migrate app:1")
		h.want("run --like tools --time-limit 2s work 1h 0", 137, "its time limit of 2s")
		h.want("run --like report", 125, "can only run on its schedule")
		h.want("run --like nothing", 125, `job "nothing" not found`)
		h.want("deploy migrate", exit.Usage, "orch run --like migrate")
		h.want("deploy", 0, "is up to date")
		h.want("rm -p shop --volumes", 0)
		if got, err := h.Nodes[0].Agent.Secrets(t.Context()); err != nil || len(got) > 0 {
			t.Errorf("got the secrets %v and the error %v after the project was removed, want none", got, err)
		}
	})
}
