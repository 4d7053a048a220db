package api_test

import (
	"encoding/json"
	"errors"
	"maps"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
)

func webJob() api.Job {
	job := api.NewJob()
	job.Name, job.Image = "web", "nginx:1.27"
	return job
}

func procJob() api.Job {
	job := api.NewJob()
	job.Name, job.Driver, job.Command = "proc", "process", []string{"sleep", "1d"}
	return job
}

// faults returns what err says of fields.
func faults(err error) []api.FieldError {
	if e, ok := errors.AsType[*api.Error](err); ok {
		return e.Fields
	}
	return nil
}

// faultsAt returns the pointers of the faults in err, in order and separated by spaces.
func faultsAt(err error) string {
	var pointers []string
	for _, f := range faults(err) {
		pointers = append(pointers, f.Pointer)
	}
	return strings.Join(pointers, " ")
}

// faultSays reports whether a fault in err has text in its detail.
func faultSays(err error, text string) bool {
	return slices.ContainsFunc(faults(err), func(f api.FieldError) bool { return strings.Contains(f.Detail, text) })
}

func TestValidJobs(t *testing.T) {
	for what, change := range map[string]func(*api.Job){
		"the defaults":  func(*api.Job) {},
		"a process":     func(j *api.Job) { *j = procJob() },
		"batch":         func(j *api.Job) { j.Type = api.BatchJob },
		"no replicas":   func(j *api.Job) { j.Replicas = 0 },
		"most replicas": func(j *api.Job) { j.Replicas = api.MaxReplicas },
		"no resources":  func(j *api.Job) { j.Resources = api.Resources{} },
		"limits":        func(j *api.Job) { j.Limits = j.Resources },
		"one limit":     func(j *api.Job) { j.Limits.Memory = 1 << 50 },
		"nil lists":     func(j *api.Job) { j.Command, j.Env, j.Labels, j.Ports = nil, nil, nil, nil },
		"short port":    func(j *api.Job) { j.Ports = []api.Port{{Target: 80, Published: 80}} },
		"tcp and udp": func(j *api.Job) {
			j.Ports = []api.Port{{Target: 80, Published: 53, Protocol: "tcp"}, {Target: 80, Published: 53, Protocol: "udp"}}
		},
		"process port":     func(j *api.Job) { *j = procJob(); j.Ports = []api.Port{{Published: 80}} },
		"digest image":     func(j *api.Job) { j.Image = "ghcr.io:443/a/b@sha256:" + strings.Repeat("0", 64) },
		"no grace":         func(j *api.Job) { j.StopTimeout = 0 },
		"a long variable":  func(j *api.Job) { j.Env["A"] = strings.Repeat("x", 128<<10-3) },
		"odd values":       func(j *api.Job) { j.Env = map[string]string{"_A1": "ü \n\"'$(x)"} },
		"odd names":        func(j *api.Job) { j.Env = map[string]string{"discovery.type": "single-node", "1 ü-\n": ""} },
		"an image's id":    func(j *api.Job) { j.Image = strings.Repeat("0", 64) },
		"little memory":    func(j *api.Job) { j.Resources.Memory = 1 << 20 },
		"the lowest limit": func(j *api.Job) { j.Resources.Memory, j.Limits.Memory = 1<<20, 6<<20 },
		"a limit of a process": func(j *api.Job) { // the driver does not use it
			*j = procJob()
			j.Resources.Memory, j.Limits.Memory = 1<<20, 1<<20
		},
		"restart no":        func(j *api.Job) { j.Restart = api.Restart{Policy: "no"} },
		"a long argument":   func(j *api.Job) { j.Command = []string{strings.Repeat("x", 32<<10)} },
		"what was read":     func(j *api.Job) { j.ID, j.Status, j.Generation = "web-1", &api.Status{}, 7 },
		"a longer failover": func(j *api.Job) { j.FailoverAfter = api.Duration(7 * 24 * time.Hour) },
	} {
		job := webJob()
		change(&job)
		if err := job.Validate(); err != nil {
			t.Errorf("%s: %v", what, err)
		}
	}
}

func TestInvalidJobs(t *testing.T) {
	big := api.Bytes(math.MaxInt64)
	tests := []struct {
		what   string
		change func(*api.Job)
		code   api.Code
		fields string // the pointers, in order
	}{
		{"zero value", func(j *api.Job) { *j = api.Job{} }, api.Invalid,
			"#/name #/type #/driver #/restart/policy #/start_timeout #/on_partition #/pull"},
		{"no name", func(j *api.Job) { j.Name = "" }, api.Invalid, "#/name"},
		{"a path", func(j *api.Job) { j.Name = "../../etc" }, api.Invalid, "#/name"},
		{"a dot", func(j *api.Job) { j.Name = "web.0" }, api.Invalid, "#/name"},
		{"a long name", func(j *api.Job) { j.Name = strings.Repeat("a", 1<<20) }, api.TooLarge, ""},
		{"odd type", func(j *api.Job) { j.Type = "daemon" }, api.Invalid, "#/type"},
		{"a number of global tasks", func(j *api.Job) { j.Type, j.Replicas = api.GlobalJob, 3 }, api.Invalid, "#/replicas"},
		{"no global task", func(j *api.Job) { j.Type, j.Replicas = api.GlobalJob, 0 }, api.Invalid, "#/replicas"},
		{"global tasks spread", func(j *api.Job) { j.Type, j.SpreadOver, j.MaxPerNode = api.GlobalJob, "zone", 1 }, api.Invalid,
			"#/spread_over #/max_per_node"},
		{"odd driver", func(j *api.Job) { j.Driver = "podman" }, api.Invalid, "#/driver"},
		{"no image", func(j *api.Job) { j.Image = "" }, api.Invalid, "#/image"},
		{"an option as image", func(j *api.Job) { j.Image = "--privileged" }, api.Invalid, "#/image"},
		{"two words", func(j *api.Job) { j.Image = "nginx -v" }, api.Invalid, "#/image"},
		{"a NUL", func(j *api.Job) { j.Image = "nginx\x00" }, api.Invalid, "#/image"},
		{"an image in capitals", func(j *api.Job) { j.Image = "Nginx:1.27" }, api.Invalid, "#/image"},
		{"an image with an escape", func(j *api.Job) { j.Image = "N\x1b[2J" }, api.Invalid, "#/image"},
		{"an image without its tag", func(j *api.Job) { j.Image = "nginx:" }, api.Invalid, "#/image"},
		{"a long image", func(j *api.Job) { j.Image = strings.Repeat("a", 513) }, api.Invalid, "#/image"},
		{"process, no command", func(j *api.Job) { *j = procJob(); j.Command = nil }, api.Invalid, "#/command"},
		{"process, empty command", func(j *api.Job) { *j = procJob(); j.Command = []string{""} }, api.Invalid, "#/command"},
		{"process with an image", func(j *api.Job) { *j = procJob(); j.Image = "nginx" }, api.Invalid, "#/image"},
		{"NUL argument", func(j *api.Job) { j.Command = []string{"a", "b\x00"} }, api.Invalid, "#/command/1"},
		{"long argument", func(j *api.Job) { j.Command = []string{strings.Repeat("x", 32<<10+1)} }, api.Invalid, "#/command/0"},
		{"env =", func(j *api.Job) { j.Env["A=B"] = "" }, api.Invalid, "#/env/A=B"},
		{"env empty", func(j *api.Job) { j.Env[""] = "" }, api.Invalid, "#/env/"},
		{"env with a NUL", func(j *api.Job) { j.Env["A\x00"] = "" }, api.Invalid, "#/env/A%00"},
		{"env of a process", func(j *api.Job) { *j = procJob(); j.Env["a.b"], j.Env["1"] = "", "" }, api.Invalid, "#/env/1 #/env/a.b"},
		{"env long", func(j *api.Job) { j.Env[strings.Repeat("-", 32<<10+1)] = "" }, api.Invalid,
			"#/env/" + strings.Repeat("-", 80) + "%E2%80%A6"},
		{"env value long", func(j *api.Job) { j.Env["A"] = strings.Repeat("x", 128<<10-2) }, api.Invalid, "#/env/A"},
		{"env of ours", func(j *api.Job) { j.Env["ORCH_TASK"] = "x" }, api.Invalid, "#/env/ORCH_TASK"},
		{"env NUL", func(j *api.Job) { j.Env["A"] = "\x00" }, api.Invalid, "#/env/A"},
		{"env of three faults", func(j *api.Job) { j.Env = map[string]string{"C": "\x00", "A": "\x00", "B": "\x00"} }, api.Invalid,
			"#/env/A #/env/B #/env/C"},
		{"label key", func(j *api.Job) { j.Labels["a b/~"] = "" }, api.Invalid, "#/labels/a%20b~1~0"},
		{"label value", func(j *api.Job) { j.Labels["a"] = "\x1b[2J" }, api.Invalid, "#/labels/a"},
		{"replicas -1", func(j *api.Job) { j.Replicas = -1 }, api.Invalid, "#/replicas"},
		{"replicas over", func(j *api.Job) { j.Replicas = api.MaxReplicas + 1 }, api.Invalid, "#/replicas"},
		{"replicas absurd", func(j *api.Job) { j.Replicas = math.MaxInt }, api.Invalid, "#/replicas"},
		{"resources negative", func(j *api.Job) { j.Resources = api.Resources{CPUs: -1, Memory: -1} }, api.Invalid,
			"#/resources/cpus #/resources/memory"},
		{"resources absurd", func(j *api.Job) { j.Resources = api.Resources{CPUs: math.MaxInt64, Memory: big} }, api.Invalid,
			"#/resources/cpus #/resources/memory"},
		{"limits negative", func(j *api.Job) { j.Limits = api.Resources{CPUs: -1, Memory: -1} }, api.Invalid,
			"#/limits/cpus #/limits/memory"},
		{"limits absurd", func(j *api.Job) { j.Limits = api.Resources{CPUs: math.MaxInt64, Memory: big} }, api.Invalid,
			"#/limits/cpus #/limits/memory"},
		{"limits below", func(j *api.Job) { j.Limits = api.Resources{CPUs: 99, Memory: 1} }, api.Invalid, "#/limits/cpus #/limits/memory"},
		{"memory without a unit", func(j *api.Job) { j.Resources.Memory, j.Limits.Memory = 512, 512 }, api.Invalid,
			"#/resources/memory #/limits/memory"},
		{"limit without a unit", func(j *api.Job) { j.Limits.Memory = 512 }, api.Invalid, "#/limits/memory"},
		{"limit too low for Docker", func(j *api.Job) { j.Resources.Memory, j.Limits.Memory = 0, 6<<20-1 }, api.Invalid, "#/limits/memory"},
		{"port 0", func(j *api.Job) { j.Ports = []api.Port{{}} }, api.Invalid, "#/ports/0/published #/ports/0/target"},
		{"port over", func(j *api.Job) { j.Ports = []api.Port{{Target: 70000, Published: 65536}} }, api.Invalid,
			"#/ports/0/published #/ports/0/target"},
		{"port negative", func(j *api.Job) { j.Ports = []api.Port{{Target: -1, Published: -1}} }, api.Invalid,
			"#/ports/0/published #/ports/0/target"},
		{"port kinds", func(j *api.Job) { j.Ports = []api.Port{{Target: 80, Published: 80, Protocol: "sctp", Mode: "mesh"}} },
			api.Invalid, "#/ports/0/protocol #/ports/0/mode"},
		{"port twice", func(j *api.Job) {
			j.Ports = []api.Port{{Target: 80, Published: 80}, {Target: 81, Published: 80, Protocol: "tcp", Mode: "host"}}
		}, api.Invalid, "#/ports/1/published"},
		{"many ports", func(j *api.Job) {
			for i := range api.MaxPorts + 1 {
				j.Ports = append(j.Ports, api.Port{Target: 80, Published: 1000 + i})
			}
		}, api.Invalid, "#/ports"},
		{"restart", func(j *api.Job) { j.Restart = api.Restart{Policy: "sometimes", Attempts: -1} }, api.Invalid,
			"#/restart/policy #/restart/attempts"},
		{"restarts absurd", func(j *api.Job) { j.Restart.Attempts = math.MaxInt }, api.Invalid, "#/restart/attempts"},
		{"times negative", func(j *api.Job) { j.StopTimeout, j.StartTimeout, j.FailoverAfter = -1, -1, -1 }, api.Invalid,
			"#/stop_timeout #/start_timeout #/failover_after"},
		{"times absurd", func(j *api.Job) {
			j.StopTimeout, j.StartTimeout, j.FailoverAfter = math.MaxInt64, math.MaxInt64, math.MaxInt64
		}, api.Invalid, "#/stop_timeout #/start_timeout #/failover_after"},
		{"no start", func(j *api.Job) { j.StartTimeout = 0 }, api.Invalid, "#/start_timeout"},
		{"negative parallelism", func(j *api.Job) { j.MaxParallel = -1 }, api.Invalid, "#/max_parallel"},
		{"odd partition", func(j *api.Job) { j.OnPartition = "panic" }, api.Invalid, "#/on_partition"},
		{"odd pull", func(j *api.Job) { j.Pull = "daily" }, api.Invalid, "#/pull"},
		{"too large", func(j *api.Job) { j.Command = slices.Repeat([]string{strings.Repeat("x", 32<<10)}, 9) }, api.TooLarge, ""},
	}
	for _, tt := range tests {
		job := webJob()
		tt.change(&job)
		err := job.Validate()
		if got := faultsAt(err); api.CodeOf(err) != tt.code || got != tt.fields {
			t.Errorf("%s: got %v at %q, want %s at %q", tt.what, err, got, tt.code, tt.fields)
			continue
		}
		if len(err.Error()) > 2000 {
			t.Errorf("%s: the error has %d bytes", tt.what, len(err.Error()))
		}
	}
}

// TestMemoryWithoutItsUnit checks which amount the error suggests.
func TestMemoryWithoutItsUnit(t *testing.T) {
	for memory, want := range map[api.Bytes]string{1: "1GiB", 512: "512MiB", 1500: "1500MiB", 8192: "8192MiB", 512 << 10: "512MiB",
		1<<20 - 1: "1024MiB"} {
		reserved, limited, both := webJob(), webJob(), webJob()
		reserved.Resources.Memory, limited.Limits.Memory = memory, memory
		both.Resources.Memory, both.Limits.Memory = memory, memory
		for what, job := range map[string]api.Job{"reservation": reserved, "limit": limited, "both": both} {
			if err := job.Validate(); err == nil || !strings.Contains(err.Error(), " (did you mean "+want+"?)") {
				t.Errorf("%s of %d bytes: got %v, want a question about %s", what, memory, err, want)
			}
		}
		if err := both.Workable(); err != nil {
			t.Errorf("a job with %d bytes that is stored already: %v", memory, err)
		}
	}
}

func TestSpecAndValidateChangeNothingOfTheirJob(t *testing.T) {
	job := webJob()
	job.Ports = []api.Port{{Target: 80, Published: 80}}
	job.ID, job.Status = "web-1", &api.Status{}
	spec := job.Spec()
	_ = job.Validate()
	_ = job.TemplateHash(1)
	if job.Ports[0].Protocol != "" || job.ID == "" || job.Status == nil {
		t.Errorf("the job was changed: %+v", job)
	}
	if want := (api.Port{Target: 80, Published: 80, Protocol: "tcp", Mode: "host"}); spec.Ports[0] != want {
		t.Errorf("port of the spec: got %+v, want %+v", spec.Ports[0], want)
	}
	if !reflect.DeepEqual(spec.Spec(), spec) {
		t.Error("the spec of a spec is another")
	}
	b, err := json.Marshal(api.Job{}.Spec())
	if err != nil || strings.Contains(string(b), "null") {
		t.Errorf("a spec has a null: %s, %v", b, err)
	}
}

func TestTemplateHash(t *testing.T) {
	base := webJob()
	base.Env = map[string]string{"A": "1", "B": "2"}
	base.Ports = []api.Port{{Target: 80, Published: 80, Protocol: "tcp", Mode: "host"}}
	want := base.TemplateHash(0)
	if want != "159e3f78dc38" { // of tasks that run: another would restart them all
		t.Errorf("the hash is %q", want)
	}
	hash := func(change func(*api.Job)) string {
		job := base
		job.Env, job.Ports = maps.Clone(base.Env), slices.Clone(base.Ports)
		change(&job)
		return job.TemplateHash(0)
	}
	for what, change := range map[string]func(*api.Job){
		"nothing":        func(*api.Job) {},
		"name":           func(j *api.Job) { j.Name = "other" },
		"replicas":       func(j *api.Job) { j.Replicas = 9 },
		"labels":         func(j *api.Job) { j.Labels = map[string]string{"a": "b"} },
		"nil labels":     func(j *api.Job) { j.Labels = nil },
		"nil command":    func(j *api.Job) { j.Command = nil },
		"short port":     func(j *api.Job) { j.Ports = []api.Port{{Target: 80, Published: 80}} },
		"restart":        func(j *api.Job) { j.Restart = api.Restart{Policy: "no"} },
		"start_timeout":  func(j *api.Job) { j.StartTimeout = 1 },
		"failover_after": func(j *api.Job) { j.FailoverAfter = 1 },
		"on_partition":   func(j *api.Job) { j.OnPartition = "freeze" },
		"max_parallel":   func(j *api.Job) { j.MaxParallel = 9 },
		"pack":           func(j *api.Job) { j.Pack = true },
		"read-only": func(j *api.Job) {
			j.ID, j.Generation, j.ETag, j.Coordinator, j.Status, j.CreatedAt = "x", 9, "x", "x", &api.Status{}, time.Now()
		},
	} {
		if got := hash(change); got != want {
			t.Errorf("%s changes the hash: tasks would restart", what)
		}
	}
	seen := map[string]string{want: "nothing", base.TemplateHash(1): "a restart", base.TemplateHash(2): "two restarts"}
	for what, change := range map[string]func(*api.Job){
		"type":         func(j *api.Job) { j.Type = api.BatchJob },
		"driver":       func(j *api.Job) { j.Driver = "process" },
		"image":        func(j *api.Job) { j.Image = "nginx:1.28" },
		"command":      func(j *api.Job) { j.Command = []string{"a", "b"} },
		"words":        func(j *api.Job) { j.Command = []string{"a b"} },
		"env value":    func(j *api.Job) { j.Env["A"] = "2" },
		"env name":     func(j *api.Job) { delete(j.Env, "A"); j.Env["C"] = "1" },
		"cpus":         func(j *api.Job) { j.Resources.CPUs++ },
		"memory":       func(j *api.Job) { j.Resources.Memory++ },
		"limit":        func(j *api.Job) { j.Limits.Memory = j.Resources.Memory },
		"port":         func(j *api.Job) { j.Ports[0].Published = 81 },
		"protocol":     func(j *api.Job) { j.Ports[0].Protocol = "udp" },
		"no port":      func(j *api.Job) { j.Ports = nil },
		"stop_timeout": func(j *api.Job) { j.StopTimeout++ },
		"pull":         func(j *api.Job) { j.Pull = "always" },
		"privileged":   func(j *api.Job) { j.Privileged = true },
		"namespace":    func(j *api.Job) { j.HostNamespaces = []string{"pid"} },
		"volume":       func(j *api.Job) { j.Volumes = bind("/srv").Volumes },
		"another":      func(j *api.Job) { j.Volumes = bind("/srv/a").Volumes },
		"device":       func(j *api.Job) { j.Devices = []api.Device{{Source: "/dev/fuse"}} },
	} {
		got := hash(change)
		if other, ok := seen[got]; ok {
			t.Errorf("%s and %s have the same hash", what, other)
		}
		seen[got] = what
	}
	for range 20 { // the order of a map is another each time
		if got := hash(func(*api.Job) {}); got != want {
			t.Fatal("the hash of one job differs from time to time")
		}
	}
}

func TestDiffers(t *testing.T) {
	plain, other := webJob(), webJob()
	other.Image, other.Scratch, other.User = "nginx:2", []string{"/cache"}, "www"
	for _, pair := range [][2]api.Job{{plain, other}, {other, plain}} { // some are missing in one of them
		if got := strings.Join(pair[0].Differs(pair[1]), " "); got != "image scratch user" {
			t.Errorf("they differ in %q, want image, scratch and user", got)
		}
	}
	if got := plain.Differs(webJob()); got == nil || len(got) > 0 {
		t.Errorf("equal jobs differ in %#v, want an empty list", got)
	}
}

func TestDefaultsAreTheirOwn(t *testing.T) {
	a, b := api.NewJob(), api.NewJob()
	a.Env["A"], a.Labels["a"] = "1", "1"
	if len(b.Env)+len(b.Labels) > 0 {
		t.Error("two new jobs share a map")
	}
}

func FuzzValidate(f *testing.F) {
	f.Add([]byte(`{"name":"web","image":"nginx"}`))
	f.Add([]byte(`{"name":"db","image":"redis","ports":[{"target":1,"published":1,"host_ip":"0:0::1"},{"target":1,"published":1,"host_ip":"::ffff:1.2.3.4"}]}`))
	f.Add([]byte(`{"name":"o","image":"redis","user":"1:2","entrypoint":[],"extra_hosts":["a=[::1]"],"tmpfs":["/a/:"],"ulimits":{"core":{"soft":-1,"hard":-1}},"cap_add":["cap_kill"]}`))
	f.Add([]byte(`{"name":"p","driver":"process","command":["a"],"ports":[{"published":1}],"limits":{"cpus":1}}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		job := api.NewJob()
		if json.Unmarshal(b, &job) != nil || job.Validate() != nil {
			return
		}
		// A job that can be stored survives being written and read.
		spec := job.Spec()
		text, err := json.Marshal(spec)
		if err != nil {
			t.Fatal(err)
		}
		var again api.Job
		if err := json.Unmarshal(text, &again); err != nil {
			t.Fatalf("%v: %s", err, text)
		}
		if !reflect.DeepEqual(again, spec) || again.TemplateHash(1) != job.TemplateHash(1) || again.Validate() != nil {
			t.Errorf("%+v became %+v", spec, again)
		}
	})
}

// TestStatusOf checks that each task counts once, and that the state of the job follows from its
// tasks.
func TestJobIsOver(t *testing.T) {
	for name, tt := range map[string]struct {
		policy string
		status api.Status
		want   bool
	}{
		"retried":                        {"on-failure", api.Status{State: api.JobFailed, Failed: 1}, false},
		"out of attempts":                {"on-failure", api.Status{State: api.JobFailed, Failed: 1, Over: true}, true},
		"at most once, at an older node": {"no", api.Status{State: api.JobFailed, Failed: 1}, true},
		"at most once, and a task waits": {"no", api.Status{State: api.JobFailed, Failed: 1, Pending: 1}, false},
		"at most once, and complete":     {"no", api.Status{State: api.JobComplete, Complete: 1}, false},
	} {
		job := api.Job{Type: api.BatchJob, Restart: api.Restart{Policy: tt.policy}, Status: &tt.status}
		if got := job.Over(); got != tt.want {
			t.Errorf("%s: got %t, want %t", name, got, tt.want)
		}
	}
}

func TestStatusOf(t *testing.T) {
	service := api.Job{Type: api.ServiceJob, Template: "new"}
	batch := api.Job{Type: api.BatchJob, Template: "new"}
	once := batch
	once.Restart.Policy = "no"
	is := func(states ...api.TaskState) (tasks []api.Task) {
		for _, s := range states {
			tasks = append(tasks, api.Task{State: s, TemplateHash: "new"})
		}
		return tasks
	}
	old := api.Task{State: api.Running, TemplateHash: "old"}
	for name, tt := range map[string]struct {
		job   api.Job
		tasks []api.Task
		want  api.Status
	}{
		"nothing wanted": {service, nil, api.Status{State: api.JobRunning}},
		"all run":        {service, is(api.Running, api.Running), api.Status{State: api.JobRunning, Wanted: 2, Running: 2}},
		"one is lost": {service, is(api.Running, api.Lost),
			api.Status{State: api.JobDegraded, Wanted: 2, Running: 1, Pending: 1}},
		"one is pulled": {service, is(api.Running, api.Pulling),
			api.Status{State: api.JobDegraded, Wanted: 2, Running: 1, Pending: 1}},
		"one failed": {service, is(api.Running, api.Failed),
			api.Status{State: api.JobDegraded, Wanted: 2, Running: 1, Failed: 1}},
		"none runs, one failed": {service, is(api.Pending, api.Failed),
			api.Status{State: api.JobFailed, Wanted: 2, Pending: 1, Failed: 1}},
		"none runs":             {service, is(api.Pending, api.Lost), api.Status{State: api.JobPending, Wanted: 2, Pending: 2}},
		"one is to be replaced": {service, append(is(api.Running), old), api.Status{State: api.JobUpdating, Wanted: 2, Running: 2}},
		"an update failed": {service, []api.Task{{State: api.Failed, TemplateHash: "new",
			Serving: &api.Copy{TemplateHash: "old"}}}, api.Status{State: api.JobUpdating, Wanted: 1, Running: 1}},
		"one moves": {service, []api.Task{{State: api.Pulling, TemplateHash: "new",
			Serving: &api.Copy{TemplateHash: "new"}}}, api.Status{State: api.JobRunning, Wanted: 1, Running: 1}},
		"a service has ended": {service, is(api.Complete, api.Complete), api.Status{State: api.JobComplete, Wanted: 2, Over: true}},
		"one ended, one runs": {service, is(api.Complete, api.Running), api.Status{State: api.JobRunning, Wanted: 2, Running: 1}},
		"one ended, one failed": {service, []api.Task{{State: api.Complete}, {State: api.Failed, Over: true}},
			api.Status{State: api.JobFailed, Wanted: 2, Failed: 1, Over: true}},
		"half complete":         {batch, is(api.Complete, api.Running), api.Status{State: api.JobRunning, Wanted: 2, Running: 1, Complete: 1}},
		"complete":              {batch, is(api.Complete, api.Complete), api.Status{State: api.JobComplete, Wanted: 2, Complete: 2}},
		"complete but one":      {batch, is(api.Complete, api.Failed), api.Status{State: api.JobDegraded, Wanted: 2, Failed: 1, Complete: 1}},
		"one waits, one starts": {batch, is(api.Pending, api.Pulling), api.Status{State: api.JobPending, Wanted: 2, Pending: 2, Waiting: 1}},
		"at most once, one failed": {once, append(is(api.Complete), api.Task{State: api.Failed, Over: true}),
			api.Status{State: api.JobFailed, Wanted: 2, Failed: 1, Complete: 1, Over: true}},
		"at most once, one lost": {once, append(is(api.Complete), api.Task{State: api.Lost, Over: true}),
			api.Status{State: api.JobFailed, Wanted: 2, Failed: 1, Complete: 1, Over: true}},
		"at most once, one runs": {once, append(is(api.Running), api.Task{State: api.Stopped, Over: true}),
			api.Status{State: api.JobDegraded, Wanted: 2, Running: 1, Failed: 1}},
	} {
		if got := tt.job.StatusOf(slices.Values(tt.tasks)); got != tt.want {
			t.Errorf("%s: got %+v, want %+v", name, got, tt.want)
		}
	}
}
