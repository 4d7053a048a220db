package agent_test

import (
	"context"
	"encoding/json"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/presence"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/identity"
	driver "github.com/exitae337/orchestergo/runtime"
	enginefake "github.com/exitae337/orchestergo/runtime/fake"
)

// processes is a driver in memory with the name that jobs use.
type processes struct{ *enginefake.Driver }

func (processes) Name() string { return "process" }

// anAgent starts a node, alone in its cluster, and returns the address of its API.
func anAgent(t *testing.T, dir *identity.Dir) string {
	t.Helper()
	log, local := testkit.Quiet(), netip.MustParseAddr("127.0.0.1")
	secret := identity.NewSecret()
	testkit.Must(t, dir.SetSecret(secret))
	p, err := peer.Open(t.Context(), peer.Config{
		Dir: dir, Secret: secret, Name: "n1", Bind: local.String(), Advertise: local, Profile: presence.ProfileFast, Fresh: true, Log: log,
		Drivers:  []driver.Driver{processes{enginefake.New(dir.ID, secret.ClusterID())}},
		Capacity: api.Resources{CPUs: 4000, Memory: 4 << 30},
	})
	testkit.Must(t, err)
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- p.Run(ctx) }()
	t.Cleanup(func() {
		stop()
		if err := <-ended; err != nil {
			t.Errorf("the agent ended with %v", err)
		}
	})
	testkit.Must(t, p.AwaitReady(t.Context(), time.Minute))
	s := httptest.NewServer(rest.NewServer(rest.Config{Service: p, View: p.View, Log: log}))
	t.Cleanup(s.Close)
	return strings.TrimPrefix(s.URL, "http://")
}

// TestRecoverFromAnAgent restores a job that a real node has set aside.
func TestRecoverFromAnAgent(t *testing.T) {
	dir, err := identity.Open(t.TempDir())
	testkit.Must(t, err)
	t.Cleanup(func() { _ = dir.Close() })
	job := api.NewJob()
	job.Name, job.Driver, job.Command, job.Replicas = "web", "process", []string{"run"}, 2
	value, err := json.Marshal(record.Job{Spec: job})
	testkit.Must(t, err)
	file, err := json.Marshal(replica.Quarantine{Time: time.Now(), Peer: "n2",
		Records: []gossip.Record{{Key: "j/web", Value: value, Stamp: gossip.Stamp{Major: 7, Minor: 3, Writer: "w"}, Time: 7}}})
	testkit.Must(t, err)
	testkit.Must(t, os.Mkdir(filepath.Join(dir.Path, "aside"), 0o700))
	testkit.Write(t, filepath.Join(dir.Path, "aside", "aside-7.json"), file)

	env := map[string]string{"ORCH_API": anAgent(t, dir)}
	for _, step := range []struct {
		line, out string // a part of the answer
		code      int
	}{
		{"recover", "aside-7.json", exit.Done},
		{"recover nosuch", "", exit.NotFound},
		{"recover web", "web\n", exit.Done},
		{"ps -o name", "web.0\nweb.1\n", exit.Done},
		{"recover web", "", exit.NotFound},
		{"recover -o json", "[]", exit.Done},
	} {
		got := clitest.Call(nil, clitest.Setup{Env: env, Args: strings.Fields(step.line), Now: time.Now})
		if got.Code != step.code || !strings.Contains(got.Out, step.out) {
			t.Fatalf("orch %s: got %s\nwant exit %d and %q", step.line, got.Text(), step.code, step.out)
		}
	}
}
