package cluster_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func TestRecover(t *testing.T) {
	for name, c := range map[string]struct {
		line  string
		spoil func(*clitest.Fake)
		code  int
		calls string
	}{
		"recover":         {"recover", nil, exit.Done, ""},
		"recover-none":    {"recover", func(f *clitest.Fake) { f.Asides = nil }, exit.Done, ""},
		"recover-node":    {"recover --node n2 -o json", nil, exit.Done, ""},
		"recover-taken":   {"recover -o name", func(f *clitest.Fake) { f.Asides["n2"][0].Taken = true }, exit.Done, ""},
		"recover-silent":  {"recover -o csv", func(f *clitest.Fake) { f.NodeList[1].Status, f.Mute = api.NodeFailed, "n1" }, exit.Error, ""},
		"recover-job":     {"recover web", nil, exit.Done, "restore web of aside-2.json from n3, submit web"},
		"recover-of-node": {"recover -d --node n2 web", nil, exit.Done, "restore web of aside-1.json from n2, submit web"},
		"recover-file": {"recover -d /var/lib/orch/aside/aside-2.json", nil, exit.Done,
			"restore nightly of aside-2.json from n3, submit nightly, restore web of aside-2.json from n3, submit web"},
		"recover-not":    {"recover nosuch", nil, exit.NotFound, ""},
		"recover-broken": {"recover aside-9.json", nil, exit.NotFound, ""},
		"recover-exists": {"recover -d web nightly", func(f *clitest.Fake) {
			f.JobList = []api.Job{{Name: "web", Generation: 9, CreatedAt: clitest.Base.Add(-time.Minute)}}
		}, exit.Refused, "restore nightly of aside-2.json from n3, submit nightly, restore web of aside-2.json from n3"},
		"recover-stopped": {"recover web", func(f *clitest.Fake) {
			f.Asides["n3"][0].Stopped = true
			f.After = func(f *clitest.Fake) {
				if len(f.JobList) > 0 {
					f.JobList[0].Status = &api.Status{State: api.JobStopped}
				}
			}
		}, exit.Done, "restore web of aside-2.json from n3, submit web"},
	} {
		t.Run(name, func(t *testing.T) {
			f := clitest.Recoverable()
			if c.spoil != nil {
				c.spoil(f)
			}
			got := clitest.Orch(f, strings.Fields(c.line)...).Want(t, c.code).WantCalls(t, c.calls)
			clitest.CheckGolden(t, name, got.Transcript())
		})
	}
	f := clitest.Recoverable()
	f.Err = clitest.Unreachable()
	clitest.Orch(f, "recover", "web").Want(t, exit.Unreachable).WantCalls(t, "")
}
