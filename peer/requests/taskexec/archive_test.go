package taskexec_test

import (
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// An archive gets to a task and back through any node. One whose client goes before its end never reaches the task.
func TestClusterArchive(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2}, func(t *testing.T, c *peertest.Cluster) {
		c.Run(10*time.Second, peertest.Service("db", 1))
		put := api.Exec{Archive: &api.Archive{Action: api.ArchivePut, Path: "/"}, Stdin: true}
		get := api.Exec{Archive: &api.Archive{Action: api.ArchiveGet, Path: "/"}}
		owner := c.OwnerOf("db.0")
		other := c.Rest(owner)[0]
		want := strings.Repeat("abcdefgh", 100_000)
		c.Did(other.Agent.Exec(t.Context(), "db", put, api.ExecClient{Stdin: strings.NewReader(want)}))

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		stalls, w := io.Pipe()
		defer w.Close()
		half := io.MultiReader(strings.NewReader("half"), stalls)
		if _, err := other.Agent.Exec(ctx, "db", put, api.ExecClient{Stdin: half}); err == nil {
			t.Error("got no error for half an archive")
		}
		c.Pass(time.Second)

		for _, n := range c.Nodes {
			var got strings.Builder
			c.Did(n.Agent.Exec(t.Context(), "db", get, api.ExecClient{Stdout: &got}))
			if got.String() != want {
				t.Errorf("through %s: got %d bytes, want the %d that were put", n.Name, got.Len(), len(want))
			}
		}
		get.Command = []string{"ls"}
		c.Refused(api.Invalid, "can only be combined with stdin")(owner.Agent.Exec(t.Context(), "db", get, api.ExecClient{}))
	})
}
