package job_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobops"
	"github.com/exitae337/orchestergo/peer/peertest"
)

func TestRollBackForAPI(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 1, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		node := c.Nodes[0].Agent
		for _, image := range []string{"app:1", "app:2"} {
			job := peertest.Container("web", image, 1)
			job.Labels = map[string]string{api.LabelProject: "shop"}
			c.Put(c.Nodes[0], job, api.WriteOptions{})
			time.Sleep(time.Minute) // the version proves itself
		}
		dial := node.ServeAPI()
		for _, c := range []struct {
			call        rest.Rollback
			fails       bool
			says, image string
		}{
			{rest.Rollback{Job: "web", DryRun: true}, false, "dry run: web would roll back to version 1, which changes image", "app:2"},
			{rest.Rollback{Job: "web", Version: "--without-data"}, true, "error: cannot roll back web", "app:2"},
			{rest.Rollback{Project: "shop", Release: 7, WithImage: []string{"db"}}, true, "release 7 not found\nhint: to list the last 10 releases, run: orch history -p shop", "app:2"},
			{rest.Rollback{Job: "web", Version: "1"}, false, "running", "app:1"},
		} {
			var stdout, stderr strings.Builder
			call := c.call
			call.Dial, call.Stdout, call.Stderr = dial, &stdout, &stderr
			code := jobops.RollBackForAPI(t.Context(), call)
			now, err := node.Peer.Job(t.Context(), "web")
			testkit.Must(t, err)
			if (code != exit.Done) != c.fails || !strings.Contains(stderr.String(), c.says) || now.Image != c.image {
				t.Errorf("%+v: got exit code %d, %s and:\n%s\nwant failure %t, %s and %q", c.call, code, now.Image, &stderr, c.fails, c.image, c.says)
			}
		}
	})
}

func TestRetriedRollbackTakesEffectOnce(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		for _, image := range []string{"app:1", "app:2", "app:3"} {
			c.Put(c.Nodes[0], peertest.Container("web", image, 1), api.WriteOptions{})
			time.Sleep(time.Minute) // the version proves itself
		}

		for i, tt := range []struct {
			key, wantImage string
			wantVersion    uint64
		}{{"a", "app:2", 4}, {"a", "app:2", 4}, {"a", "app:2", 4}, {"b", "app:3", 5}, {"a", "app:3", 5}} {
			node := c.Nodes[i%len(c.Nodes)].Agent
			var out strings.Builder
			code := jobops.RollBackForAPI(t.Context(), rest.Rollback{Job: "web", Key: tt.key, Dial: node.ServeAPI(), Stdout: &out, Stderr: &out})

			got, err := node.Peer.Job(t.Context(), "web")
			testkit.Must(t, err)
			if code != exit.Done || got.Image != tt.wantImage || got.Generation != tt.wantVersion {
				t.Fatalf("request %d: got exit code %d and %s in version %d, want %+v:\n%s", i, code, got.Image, got.Generation, tt, &out)
			}
			time.Sleep(time.Minute)
		}
	})
}
