package main

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// recoverable is a cluster in which three nodes have set jobs aside: two of them the same
// job, in two versions, and one a file that cannot be read.
func recoverable() *fake {
	f := checkedFake()
	aside := func(node, file, job string, generation uint64) api.Aside {
		j := api.NewJob()
		j.Name, j.Image, j.Replicas, j.Generation, j.Driver = job, "nginx:1.27", 3, generation, "docker"
		return api.Aside{Job: job, Life: 7, Node: checkedID(node), NodeName: node, Time: base.Add(-time.Hour),
			Reason: "node n1 did not know it", Spec: &j,
			File: file, Path: "/var/lib/orch/aside/" + file}
	}
	nightly := aside("n3", "aside-2.json", "nightly", 1)
	nightly.Spec.Type, nightly.Complete = api.BatchJob, 2
	f.jobs, f.disks = nil, 3
	f.tasks = steps([]api.Task{task(0, api.Running, "n1"), task(1, api.Running, "n2"), task(2, api.Running, "n2")})
	f.asides = map[string][]api.Aside{
		"n2": {aside("n2", "aside-1.json", "web", 3)},
		"n3": {aside("n3", "aside-2.json", "web", 4), nightly,
			{Node: checkedID("n3"), NodeName: "n3", Time: base.Add(-25 * time.Hour), File: "aside-9.json",
				Path: "/var/lib/orch/aside/aside-9.json", Reason: "read what was set aside in aside-9.json: unexpected end of JSON input"}},
	}
	return f
}

func TestRecover(t *testing.T) {
	for name, c := range map[string]struct {
		line  string
		spoil func(*fake)
		code  int
		calls string
	}{
		"recover":         {"recover", nil, exit.Done, ""},
		"recover-none":    {"recover", func(f *fake) { f.asides = nil }, exit.Done, ""},
		"recover-node":    {"recover --node n2 -o json", nil, exit.Done, ""},
		"recover-taken":   {"recover -o name", func(f *fake) { f.asides["n2"][0].Taken = true }, exit.Done, ""},
		"recover-silent":  {"recover -o csv", func(f *fake) { f.nodes[1].Status, f.mute = api.NodeFailed, "n1" }, exit.Error, ""},
		"recover-job":     {"recover web", nil, exit.Done, "restore web of aside-2.json from n3, submit web"},
		"recover-of-node": {"recover -d --node n2 web", nil, exit.Done, "restore web of aside-1.json from n2, submit web"},
		"recover-file": {"recover -d /var/lib/orch/aside/aside-2.json", nil, exit.Done,
			"restore nightly of aside-2.json from n3, submit nightly, restore web of aside-2.json from n3, submit web"},
		"recover-not":    {"recover nosuch", nil, exit.NotFound, ""},
		"recover-broken": {"recover aside-9.json", nil, exit.NotFound, ""},
		"recover-exists": {"recover -d web nightly", func(f *fake) {
			f.jobs = []api.Job{{Name: "web", Generation: 9, CreatedAt: base.Add(-time.Minute)}}
		}, exit.Refused, "restore nightly of aside-2.json from n3, submit nightly, restore web of aside-2.json from n3"},
		"recover-stopped": {"recover web", func(f *fake) {
			f.asides["n3"][0].Stopped = true
			f.after = func(f *fake) {
				if len(f.jobs) > 0 {
					f.jobs[0].Status = &api.Status{State: api.JobStopped}
				}
			}
		}, exit.Done, "restore web of aside-2.json from n3, submit web"},
	} {
		t.Run(name, func(t *testing.T) {
			f := recoverable()
			if c.spoil != nil {
				c.spoil(f)
			}
			got := orch(f, strings.Fields(c.line)...).want(t, c.code).wantCalls(t, c.calls)
			checkGolden(t, name, got.transcript())
		})
	}
	f := recoverable()
	f.err = errUnreachable()
	orch(f, "recover", "web").want(t, exit.Unreachable).wantCalls(t, "")
}

// If several nodes have set a job aside, its latest version is restored.
func TestChoose(t *testing.T) {
	of := func(job string, life int64, generation uint64, file string) output.Item[api.Aside] {
		return output.Item[api.Aside]{Value: api.Aside{Job: job, Life: life, Spec: &api.Job{Generation: generation}, File: file}}
	}
	all := output.List[api.Aside]{Items: []output.Item[api.Aside]{
		of("web", 7, 2, "aside-1.json"), of("web", 7, 3, "aside-2.json"), of("web", 5, 9, "aside-3.json"), of("db", 7, 1, "aside-1.json"),
		{Value: api.Aside{File: "aside-4.json"}},
	}}
	for words, want := range map[string]string{
		"web":                       "web aside-2.json 0",
		"aside-1.json":              "db aside-1.json web aside-1.json 0",
		"aside-1.json web":          "db aside-1.json web aside-2.json 0",
		"aside-4.json":              "1",
		"nosuch db":                 "db aside-1.json 1",
		"aside-3.json aside-2.json": "web aside-2.json 0",
	} {
		chosen, missing := chooseQuarantined(all, strings.Fields(words))
		var got []string
		for _, job := range slices.Sorted(maps.Keys(chosen)) {
			got = append(got, job, chosen[job].File)
		}
		got = append(got, string(rune('0'+len(missing))))
		if !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%s: chosen are %v, want %s", words, got, want)
		}
	}
}
