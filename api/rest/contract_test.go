package rest_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
)

// both runs a test with a Service itself, and with a Client that reaches it over HTTP.
func both(t *testing.T, test func(*testing.T, *fake, api.Service)) {
	t.Run("direct", func(t *testing.T) {
		f := newFake()
		test(t, f, f)
	})
	t.Run("over HTTP", func(t *testing.T) {
		f := newFake()
		test(t, f, dial(t, "", serve(t, f, nil).Listener.Addr().String()))
	})
}

func webJob() api.Job {
	job := api.NewJob()
	job.Name, job.Image, job.Replicas = "web", "nginx:1.27", 3
	job.Env["A"], job.Labels["team"] = "<&>\u2028 ü", "blue"
	job.Command = []string{"sh", "-c", "echo"}
	job.Resources = api.Resources{CPUs: 250, Memory: 512 << 20}
	job.Ports = []api.Port{{Target: 80, Published: 8080}}
	return job
}

func TestContractJobs(t *testing.T) {
	both(t, func(t *testing.T, f *fake, svc api.Service) {
		ctx := t.Context()
		jobs, err := svc.Jobs(ctx)
		equal(t, "jobs at first", jobs, []api.Job{})
		equal(t, "error", err, nil)

		want := webJob().Spec()
		want.ID, want.Generation, want.ETag, want.CreatedAt, want.UpdatedAt = "web-1", 1, "1-abcd", noon, noon
		want.Coordinator, want.Status = nodeA, &api.Status{State: api.JobPending, Wanted: 3, Pending: 3}
		wr, err := svc.Submit(ctx, webJob(), api.WriteOptions{})
		equal(t, "submitted", wr, api.Written{Job: want, Disks: 3, Wanted: 3, Created: true})
		equal(t, "error", err, nil)

		got, err := svc.Job(ctx, "web")
		equal(t, "job", got, want)
		equal(t, "error", err, nil)
		jobs, _ = svc.Jobs(ctx)
		equal(t, "jobs", jobs, []api.Job{want})

		_, err = svc.Submit(ctx, got, api.WriteOptions{}) // what was read can be sent
		var e *api.Error
		if !errors.As(err, &e) || e.Code != api.JobExists || e.Current == nil {
			t.Fatalf("submit again: got %#v, want %s with what is there", err, api.JobExists)
		}
		equal(t, "current", *e.Current, want)

		f.mu.Lock()
		f.disks = 1
		f.mu.Unlock()
		wr, err = svc.Scale(ctx, "web", 5, api.WriteOptions{})
		want.Generation, want.ETag, want.Replicas = 2, "2-abcd", 5
		want.Status = &api.Status{State: api.JobPending, Wanted: 5, Pending: 5}
		equal(t, "scaled", wr, api.Written{Job: want, Disks: 1, Wanted: 3})
		equal(t, "error", err, nil)
		wr, err = svc.Scale(ctx, "web", 5, api.WriteOptions{})
		equal(t, "scaled again", wr, api.Written{Job: want, Disks: 1, Wanted: 3, Existed: true, Refused: refusedWords})
		equal(t, "error", err, nil)
		wr, err = svc.Stop(ctx, "web", api.WriteOptions{})
		equal(t, "stopped", wr.Job.Generation, uint64(3))
		equal(t, "error", err, nil)
		wr, err = svc.Restart(ctx, "web", api.WriteOptions{})
		equal(t, "restarted", wr.Job.Generation, uint64(4))
		equal(t, "error", err, nil)
		wr, err = svc.Remove(ctx, "web", api.WriteOptions{})
		equal(t, "removed", wr.Job.Status.State, api.JobRemoving)
		equal(t, "error", err, nil)
		_, err = svc.Job(ctx, "web")
		equal(t, "gone", api.CodeOf(err), api.JobNotFound)
		for _, name := range []string{"..", ".", "a/b", "a b", "ü", "%2e", "a?b#c", "web.0"} {
			_, err = svc.Job(ctx, name)
			equal(t, "job "+strconv.Quote(name), err.Error(), "there is no job "+strconv.Quote(name))
			equal(t, "its code", api.CodeOf(err), api.JobNotFound)
		}
	})
}

// A call asks a Service for something, and the fake answers with want.
type call struct {
	asked string // as the fake records it
	want  any
	do    func() (any, error)
}

// calls lists calls of all methods that take no job and have no stream.
func calls(ctx context.Context, svc api.Service) []call {
	ssd, hour := "ssd", api.Duration(time.Hour)
	return []call{
		{`tasks {"Job":"web","Node":"n 1\u0026","State":"running","All":true}`, []api.Task{oneTask()}, func() (any, error) {
			return svc.Tasks(ctx, api.TaskFilter{Job: "web", Node: "n 1&", State: api.Running, All: true})
		}},
		{`tasks {"Job":"","Node":"","State":"","All":false}`, []api.Task{oneTask()},
			func() (any, error) { return svc.Tasks(ctx, api.TaskFilter{}) }},
		{"task web.0", oneTask(), func() (any, error) { return svc.Task(ctx, "web.0") }},
		{"task web.0@2", oneTask(), func() (any, error) { return svc.Task(ctx, "web.0@2") }},
		{"restarttask web.0@2", oneTask(), func() (any, error) { return svc.RestartTask(ctx, "web.0@2", api.TaskRestart{}) }},
		{`movetask web.0 {"node":"n2"}`, oneTask(), func() (any, error) { return svc.MoveTask(ctx, "web.0", api.Moving{Node: "n2"}) }},
		{`movetask web.0 {"node":"","without_data":true}`, oneTask(), func() (any, error) {
			return svc.MoveTask(ctx, "web.0", api.Moving{WithoutData: true})
		}},
		{"explain web", oneExplanation(), func() (any, error) { return svc.Explain(ctx, "web") }},
		{"explain web.0", oneExplanation(), func() (any, error) { return svc.Explain(ctx, "web.0") }},
		{"auction web.0 0", oneSheet(), func() (any, error) { return svc.Auction(ctx, "web.0", 0) }},
		{"auction web.0 2", oneSheet(), func() (any, error) { return svc.Auction(ctx, "web.0", 2) }},
		{"history web", generations(), func() (any, error) { return svc.History(ctx, "web") }},
		{"services", []api.NamedService{oneService()}, func() (any, error) { return svc.Services(ctx) }},
		{"service db.shop", oneService(), func() (any, error) { return svc.NamedService(ctx, "db.shop") }},
		{"volumes", []api.VolumeCopy{oneVolume()}, func() (any, error) { return svc.Volumes(ctx) }},
		{"volume pgdata", []api.VolumeCopy{oneVolume()}, func() (any, error) { return svc.Volume(ctx, "pgdata") }},
		{"createvolume pgdata n 2", []api.VolumeCopy{oneVolume()}, func() (any, error) {
			return svc.CreateVolume(ctx, api.VolumeCreation{Name: "pgdata", Node: "n 2"})
		}},
		{"removevolume pgdata n 2", []api.VolumeCopy{oneVolume()}, func() (any, error) { return svc.RemoveVolume(ctx, "pgdata", "n 2") }},
		{"nodes", []api.Node{oneNode()}, func() (any, error) { return svc.Nodes(ctx) }},
		{"node n1", oneNode(), func() (any, error) { return svc.Node(ctx, "n1") }},
		{"removenode n2", oneNode(), func() (any, error) { return svc.RemoveNode(ctx, "n2", api.NodeRemoval{}) }},
		{"removenode n2 force", oneNode(), func() (any, error) { return svc.RemoveNode(ctx, "n2", api.NodeRemoval{Force: true}) }},
		{"drainnode n1 {}", oneNode(), func() (any, error) { return svc.DrainNode(ctx, "n1", api.Draining{}) }},
		{`drainnode n1 {"timeout":"1h0m0s"}`, oneNode(), func() (any, error) {
			return svc.DrainNode(ctx, "n1", api.Draining{Timeout: &hour})
		}},
		{"cordonnode n1", oneNode(), func() (any, error) { return svc.CordonNode(ctx, "n1") }},
		{`labelnode n 1 {"disk":"ssd","zone":null}`, oneNode(), func() (any, error) {
			return svc.LabelNode(ctx, "n 1", api.LabelChange{"disk": &ssd, "zone": nil})
		}},
		{"resumenode n1", oneNode(), func() (any, error) { return svc.ResumeNode(ctx, "n1") }},
		{"leave true", nil, func() (any, error) { return nil, svc.Leave(ctx, true) }},
		{"cluster", oneCluster(), func() (any, error) { return svc.Cluster(ctx) }},
		{`join {"token":"orch-join-1-x","peers":["a","b:7071"],"timeout":"1m0s"}`,
			api.Joined{Already: true, Cluster: oneCluster()}, func() (any, error) {
				return svc.JoinCluster(ctx,
					api.Joining{Token: "orch-join-1-x", Peers: []string{"a", "b:7071"}, Timeout: api.Duration(time.Minute)})
			}},
		{"usage", []api.Usage{oneUsage()}, func() (any, error) { return svc.Usage(ctx) }},
		{`rotate {"without":["n 2"]}`, oneRotated(), func() (any, error) {
			return svc.Rotate(ctx, api.Rotation{Without: []string{"n 2"}})
		}},
		{`rotate {"revoke":["ci"],"keep":[]}`, oneRotated(), func() (any, error) {
			return svc.Rotate(ctx, api.Rotation{Revoke: []string{"ci"}, Keep: []string{}})
		}},
		{"containers n 2", []api.Container{oneContainer()}, func() (any, error) { return svc.NodeContainers(ctx, "n 2") }},
		{"nodecompose n 2", []api.ComposeContainer{oneComposeContainer()}, func() (any, error) { return svc.NodeCompose(ctx, "n 2") }},
		{"digest n2", oneDigest(), func() (any, error) { return svc.NodeDigest(ctx, "n2") }},
		{"nodeview n 2", []api.Node{oneNode()}, func() (any, error) { return svc.NodeView(ctx, "n 2") }},
		{"nodeasides n 2", []api.Aside{oneAside()}, func() (any, error) { return svc.NodeAsides(ctx, "n 2") }},
		{"secrets", []api.Secret{oneSecret()}, func() (any, error) { return svc.Secrets(ctx) }},
		{"secret login@127.0.0.1:5000", oneSecret(), func() (any, error) { return svc.Secret(ctx, "login@127.0.0.1:5000") }},
		{"setsecret db-password 512000", api.WrittenSecret{Secret: oneSecret()}, func() (any, error) {
			return svc.SetSecret(ctx, "db-password", make([]byte, api.MaxSecretSize), api.SecretOptions{})
		}},
		{"setsecret login@127.0.0.1:5000 2", api.WrittenSecret{Secret: oneSecret()}, func() (any, error) {
			return svc.SetSecret(ctx, "login@127.0.0.1:5000", []byte{0, 255}, api.SecretOptions{})
		}},
		{"createsecret pin 1", api.WrittenSecret{Secret: oneSecret()}, func() (any, error) {
			return svc.SetSecret(ctx, "pin", []byte("7"), api.SecretOptions{CreateOnly: true})
		}},
		{"removesecret db-password", oneSecret(), func() (any, error) { return svc.RemoveSecret(ctx, "db-password") }},
		{"tokens", []api.Token{oneToken()}, func() (any, error) { return svc.Tokens(ctx) }},
		{`createtoken {"name":"ci","role":"deploy","projects":["shop"]}`,
			api.NewToken{Token: oneToken(), Value: api.TokenPrefix + "X"}, func() (any, error) {
				return svc.CreateToken(ctx, api.TokenRequest{Name: "ci", Role: api.DeployRole, Projects: []string{"shop"}})
			}},
		{"removetoken ci", oneToken(), func() (any, error) { return svc.RemoveToken(ctx, "ci") }},
		{"ready", nil, func() (any, error) { return nil, svc.Ready(ctx) }},
		{"version", oneVersion(), func() (any, error) { return svc.Version(ctx) }},
	}
}

func TestContractCalls(t *testing.T) {
	both(t, func(t *testing.T, f *fake, svc api.Service) {
		for _, c := range calls(t.Context(), svc) {
			got, err := c.do()
			equal(t, c.asked, got, c.want)
			equal(t, "error", err, nil)
			equal(t, "asked "+c.asked, slices.Contains(f.called(), c.asked), true)
		}
	})
}

func TestContractImagesAndAsides(t *testing.T) {
	both(t, func(t *testing.T, f *fake, svc api.Service) {
		var copies []api.ImageCopy
		err := svc.PushImage(t.Context(), api.ImagePush{Image: "app:1", Nodes: []string{"n2", "n3"}}, func(c api.ImageCopy) error {
			copies = append(copies, c)
			return nil
		})
		equal(t, "copies of an image", copies, pushed())
		equal(t, "error", err, nil)
		equal(t, "asked", f.called(), []string{"pushimage app:1 n2,n3"})

		restored, err := svc.Restore(t.Context(), "n 2", api.Restoring{Job: "web", File: "aside-1.json"}, api.WriteOptions{})
		equal(t, "restored", restored.Created && restored.Disks == 3 && restored.Job.Name == "web", true)
		equal(t, "error", err, nil)
		equal(t, "asked", f.called()[1], "restore n 2 aside-1.json")
	})
}

func TestContractLogs(t *testing.T) {
	both(t, func(t *testing.T, f *fake, svc api.Service) {
		f.lines = []api.LogLine{
			{Time: noon, Task: "web.0", Epoch: 2, Node: "n1", Stream: "stdout", Line: "one <b>\u2028"},
			{Time: noon.Add(1), Task: "web.0", Epoch: 2, Node: "n1", Stream: "stderr", Line: "tw", Partial: true},
			{Time: noon.Add(2), Task: "web.0", Epoch: 2, Node: "n1", Stream: "stderr"},
			{Time: noon.Add(3), Task: "web.0", Epoch: 2, Node: "n1", Stream: "stdout", Line: "bad \xff\x00 bytes"},
			{Task: "web.1", Epoch: 1, Node: "n2", Fault: api.Errorf(api.NodeUnreachable, "node unreachable").WithHint("wait")},
		}
		var got []api.LogLine
		collect := func(l api.LogLine) error {
			got = append(got, l)
			return nil
		}
		for _, o := range []api.LogOptions{{Tail: -1}, {Tail: 0},
			{Tail: 7, Since: noon, Streams: []string{"stderr", "stdout"}, Follow: true}, {Until: noon}} {
			got = nil
			equal(t, "error", svc.Logs(t.Context(), []string{"web.0@2"}, o, collect), nil)
			equal(t, "lines", got, f.lines)
			equal(t, "options", f.logOpts, o)
		}
		for _, names := range [][]string{{"web"}, {"web", "web.0@1"}} {
			got = nil
			equal(t, "error", svc.Logs(t.Context(), names, api.LogOptions{}, collect), nil)
			equal(t, "lines of several", got, f.lines)
			equal(t, "asked for", f.called()[len(f.called())-1], fmt.Sprint("logs ", names))
		}
		equal(t, "no task", api.CodeOf(svc.Logs(t.Context(), []string{"web.9"}, api.LogOptions{}, collect)), api.TaskNotFound)

		stop := errors.New("enough")
		err := svc.Logs(t.Context(), []string{"web.0"}, api.LogOptions{Tail: -1}, func(api.LogLine) error { return stop })
		if !errors.Is(err, stop) {
			t.Errorf("error of each: got %v, want %v", err, stop)
		}

		got = nil
		f.logErr = api.Errorf(api.NodeUnreachable, "n2 cannot be reached").WithHint("wait")
		equal(t, "error after lines", svc.Logs(t.Context(), []string{"web.0"}, api.LogOptions{}, collect), f.logErr)
		equal(t, "lines before it", got, f.lines)
		f.lines = nil
		equal(t, "error before lines", svc.Logs(t.Context(), []string{"web.0"}, api.LogOptions{}, collect), f.logErr)
	})
}

// allCodes returns all error codes in the source of package api, so that a new one is tested too.
func allCodes(t *testing.T) (codes []api.Code) {
	t.Helper()
	for _, code := range readSource(t, "..").values["Code"] {
		codes = append(codes, api.Code(code))
	}
	if len(codes) < 26 {
		t.Fatalf("found %d codes in the source, want at least 26", len(codes))
	}
	return codes
}

func TestContractErrors(t *testing.T) {
	testkit.Long(t)
	job := webJob().Spec()
	both(t, func(t *testing.T, f *fake, svc api.Service) {
		for _, code := range allCodes(t) {
			f.err = &api.Error{Code: code, Detail: "why <so>", Hint: "do this", Current: &job,
				Fields: []api.FieldError{{Pointer: "#/env/a~1b", Detail: "bad"}}}
			if status := rest.Status(code); status == http.StatusServiceUnavailable || status == http.StatusTooManyRequests {
				f.err.(*api.Error).RetryAfter = 7 * time.Second
			}
			ctx := t.Context()
			all := calls(ctx, svc)
			for method, do := range map[string]func() (any, error){
				"submit":     func() (any, error) { return svc.Submit(ctx, webJob(), api.WriteOptions{}) },
				"put":        func() (any, error) { return svc.Put(ctx, webJob(), api.WriteOptions{}) },
				"plan":       func() (any, error) { return svc.Plan(ctx, webJob(), true, api.WriteOptions{}) },
				"jobs":       func() (any, error) { return svc.Jobs(ctx) },
				"job":        func() (any, error) { return svc.Job(ctx, "web") },
				"generation": func() (any, error) { return svc.Generation(ctx, "web", "3") },
				"remove":     func() (any, error) { return svc.Remove(ctx, "web", api.WriteOptions{}) },
				"scale":      func() (any, error) { return svc.Scale(ctx, "web", 1, api.WriteOptions{}) },
				"stop":       func() (any, error) { return svc.Stop(ctx, "web", api.WriteOptions{}) },
				"restart":    func() (any, error) { return svc.Restart(ctx, "web", api.WriteOptions{}) },
				"restore":    func() (any, error) { return svc.Restore(ctx, "n1", api.Restoring{Job: "web"}, api.WriteOptions{}) },
				"logs":       func() (any, error) { return nil, svc.Logs(ctx, []string{"web.0"}, api.LogOptions{}, nil) },
				"push":       func() (any, error) { return nil, svc.PushImage(ctx, api.ImagePush{Image: "app:1"}, nil) },
			} {
				all = append(all, call{asked: method, do: do})
			}
			for _, c := range all {
				_, err := c.do()
				equal(t, c.asked+" fails with "+string(code), err, f.err)
			}
		}
		f.err = errors.New("disk full")
		_, err := svc.Jobs(t.Context())
		equal(t, "code of a plain error", api.CodeOf(err), api.Internal)
		equal(t, "its text", err.Error(), "disk full")
	})
}

func TestEveryCodeHasAStatusOfItsOwn(t *testing.T) {
	for _, code := range allCodes(t) {
		got := rest.Status(code)
		if got < 400 || got > 599 || (got == 500) != (code == api.Internal) {
			t.Errorf("Status(%s) = %d", code, got)
		}
	}
	if got := rest.Status("what"); got != 500 {
		t.Errorf("status of an unknown code: got %d, want 500", got)
	}
}

func TestInvalidAmountsAreRefusedAlike(t *testing.T) {
	both(t, func(t *testing.T, f *fake, svc api.Service) {
		job := webJob()
		job.Replicas = 1e12
		job.Name = "No!"
		_, err := svc.Submit(context.Background(), job, api.WriteOptions{})
		var e *api.Error
		if !errors.As(err, &e) || e.Code != api.Invalid || len(e.Fields) != 2 {
			t.Errorf("got %v, want invalid with two faults", err)
		}
	})
}
