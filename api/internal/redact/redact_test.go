package redact_test

import (
	"context"
	"encoding/json"
	"io/fs"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/consistency"
	"github.com/exitae337/orchestergo/api/internal/redact"
	"github.com/exitae337/orchestergo/api/testkit"
)

var (
	admin    = api.Token{Role: api.AdminRole}
	viewer   = api.Token{Role: api.ReadRole}
	owner    = api.Token{Role: api.DeployRole, Projects: []string{"blog"}}
	stranger = api.Token{Role: api.DeployRole, Projects: []string{"shop", api.DefaultProject}}
)

// oneJob is a cluster with one job.
type oneJob struct {
	api.Service
	job api.Job
}

func (s oneJob) Job(_ context.Context, name string) (api.Job, error) {
	if name != s.job.Name {
		return api.Job{}, api.Errorf(api.JobNotFound, "no such job")
	}
	return s.job, nil
}

func blog() api.Job {
	return api.Job{Name: "blog-web", ID: "blog-web-7", Labels: map[string]string{api.LabelProject: "blog"}}
}

func readerFor(t testing.TB, who api.Token) *redact.Reader {
	return redact.NewReader(t.Context(), oneJob{job: blog()}, who, "key")
}

// removedJob is a cluster whose only job was removed.
type removedJob struct {
	oneJob
	consistencyNode
}

type consistencyNode = consistency.Node // api.Service has a method named Node

func (removedJob) RemovedJob(name string) (api.Job, bool) { return blog(), name == blog().Name }

func TestRemovedJobStaysInItsProject(t *testing.T) {
	const failed = "post_start failed: sh exited with code 3: "
	for want, who := range map[string]api.Token{failed + "output": owner, failed + api.Hidden: stranger} {
		reader := redact.NewReader(t.Context(), removedJob{}, who, "key")
		got := reader.Apply(api.Event{Job: "blog-web", Message: failed + "output"})
		if got.Message != want {
			t.Errorf("projects %v: got %q, want %q", who.Projects, got.Message, want)
		}
	}
}

func TestMessages(t *testing.T) {
	const mount = "failed to mount local volume: mount //nas/a:/v"
	for _, tt := range []struct {
		who          api.Token
		stored, want string
	}{
		{stranger, "exited with code 1: out of memory", "exited with code 1: out of memory"},
		{stranger, "job not-unhealthy: no capacity", "job not-unhealthy: no capacity"},
		{stranger, "restarted in place: unhealthy: a; b", "restarted in place: unhealthy: (hidden)"},
		{stranger, "not healthy within its start timeout: a", "not healthy within its start timeout: (hidden)"},
		{stranger, "post_start failed: sh exited with code 3: a", "post_start failed: sh exited with code 3: (hidden)"},
		{stranger, "post_start has failed: sh ended with 3: a", "post_start has failed: (hidden)"}, // 0.5.0
		{viewer, "unhealthy: a", "unhealthy: a"},
		{owner, "unhealthy: a", "unhealthy: a"},

		{admin, mount + ", data: user=u,pass=a: no such device; next: run it", mount + ": no such device; next: run it"},
		{admin, mount + ", data: pass=a: b,user=u: host is down (2 attempts)", mount + ": host is down (2 attempts)"},
		{owner, mount + ", data: user=u,pass=a: b…", mount},
		{viewer, mount + ", data: pass=a: no such device", "failed to mount local volume: (hidden): no such device"},
		{viewer, "error while mounting volume '/v': lookup nas: no such host", "error while mounting volume '/v': (hidden): no such host"},
		{viewer, "VolumeDriver.Mount: bad key a", "VolumeDriver.Mount: (hidden)"},
		{viewer, "volume v: create v: invalid size: 'a'", "volume v: create v: (hidden)"},
		{owner, "VolumeDriver.Mount: bad key a", "VolumeDriver.Mount: bad key a"},
	} {
		if got := readerFor(t, tt.who).Message("blog-web.0@2", tt.stored); got != tt.want {
			t.Errorf("%q for %s %v: got %q, want %q", tt.stored, tt.who.Role, tt.who.Projects, got, tt.want)
		}
	}
}

func TestOutputFollowsTheJob(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		job := blog()
		reader := redact.NewReader(t.Context(), oneJob{job: job}, owner, "key")
		check := func(what, name string, life int64, want string) {
			e := api.Event{Type: api.EventTaskUnhealthy, Job: name, Life: life, Message: "web.0@1 on n1: output"}
			if got := reader.Apply(e).Message; got != "web.0@1 on n1: "+want {
				t.Errorf("%s: got %q, want %s", what, got, want)
			}
		}
		check("its own job", job.Name, 7, "output")
		check("an earlier job with that name", job.Name, 6, api.Hidden)
		check("a removed job", "blog-old", 7, api.Hidden)

		job.Labels[api.LabelProject] = "shop"
		time.Sleep(2 * time.Second)
		check("after a move to another project", job.Name, 7, api.Hidden)
	})
}

func TestOwnerGetsTheStoredSpecification(t *testing.T) {
	job := blog()
	job.ETag = "1-9c0ffee1"
	job.Command = []string{"echo", "unhealthy: mount a, data: b"}
	job.Volumes = []api.Volume{{Type: "image", Source: api.FilesImage + strings.Repeat("a", 20)}}
	if got := readerFor(t, owner).Apply(job); !reflect.DeepEqual(got, job) {
		t.Errorf("got %+v, want %+v", got, job)
	}
}

func TestUploadHasOneKeyedName(t *testing.T) {
	image := api.NodeImage{Repository: "orch-files", Tag: strings.Repeat("a", 20), Jobs: []string{"blog-web"}}
	job := blog()
	job.Volumes = []api.Volume{{Type: "image", Source: api.FilesImage + image.Tag}}
	for _, who := range []api.Token{admin, viewer, owner, stranger} {
		tag := readerFor(t, who).Apply(image).Tag
		source := readerFor(t, who).Apply(job).Volumes[0].Source
		if source != api.FilesImage+tag || (tag == image.Tag) != who.Has(job) {
			t.Errorf("%s %v: got %s and %s, want one name, keyed unless the job is its own", who.Role, who.Projects, tag, source)
		}
	}
}

func TestRequestLogQuotesNoOutput(t *testing.T) {
	const why = "no task of job login is ready: login.0 has exited: unhealthy: "
	line := api.LogLine{Line: "503 GET " + why + "a", Request: &api.LoggedRequest{Job: "blog-web", Reason: why + "a"}}
	got := readerFor(t, owner).LogLine(line)
	if want := why + api.Hidden; got.Line != "503 GET "+want || got.Request.Reason != want {
		t.Errorf("got %q and %q, want the reason %q", got.Line, got.Request.Reason, want)
	}
}

// What the labels orch.* reveal.
var (
	// hashLabels are derived from hidden values.
	hashLabels = []string{"build", "pre-start"}
	// publicLabels have names, ports, paths, flags or random values.
	publicLabels = []string{
		"command", "expose", "former-auth-ports", "guarded-paths", "host-bindings", "internal-networks", "like", "live-mounts", "manual",
		"networks", "node-directory", "one-off", "origin", "pre-start.image", "pre-start.of", "pre-start.stops", "project",
		"read-only-copies", "run", "try-once", "volumes-from",
	}
	// otherNames are not labels of jobs. Neither are those that the drivers put on the engine's objects, which no response has.
	otherNames = []string{"files", "ignored", "refused", "volume"}
)

func TestEveryLabelIsClassified(t *testing.T) {
	known := slices.Concat(hashLabels, publicLabels, otherNames)
	literal := regexp.MustCompile(`"orch\.([a-z][a-z0-9_.-]*)"`)
	module := os.DirFS("../../..")
	for _, dir := range []string{"api", "cmd", "peer"} {
		testkit.Must(t, fs.WalkDir(module, dir, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			source, err := fs.ReadFile(module, path)
			for _, match := range literal.FindAllStringSubmatch(string(source), -1) {
				if !slices.Contains(known, match[1]) {
					t.Errorf("%s: decide what the label %s reveals, and list it above this test", path, match[0])
				}
			}
			return err
		}))
	}

	for _, name := range slices.Concat(hashLabels, publicLabels) {
		job := blog()
		job.Labels["orch."+name] = "blog"
		for _, who := range []api.Token{admin, viewer, owner, stranger} {
			got := readerFor(t, who).Apply(job).Labels["orch."+name] == "blog"
			if want := who.Has(job) || slices.Contains(publicLabels, name); got != want {
				t.Errorf("%s %v sees the stored orch.%s: got %t, want %t", who.Role, who.Projects, name, got, want)
			}
		}
	}
}

// BenchmarkApply reports the cost of redacting a long list for an admin, relative to encoding it.
func BenchmarkApply(b *testing.B) {
	tasks := slices.Repeat([]api.Task{{ID: "blog-web.0", Job: "blog-web", State: api.Running, StartedAt: new(time.Now())}}, 1000)
	reader := readerFor(b, admin)
	var redacting time.Duration
	for b.Loop() {
		began := time.Now()
		shown := reader.Apply(tasks)
		redacting += time.Since(began)
		if _, err := json.Marshal(shown); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(redacting)/float64(b.Elapsed()-redacting), "redact/encode")
}
