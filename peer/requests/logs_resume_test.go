package requests_test

import (
	"context"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/cmd/orch/commands"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// The command prints each request once, whether its own node restarts or another one. It gives up on a node that stays away.
func TestFollowRequestsAcrossRestarts(t *testing.T) {
	for name, tt := range map[string]struct {
		asked      int
		tail, want string
	}{
		"own node":     {0, "0", "/p2 /p3 /p4 /p5 /p6 /p7 /p8"},
		"with a tail":  {0, "1", "/p1 /p2 /p3 /p4 /p5 /p6 /p7 /p8"},
		"another node": {1, "0", "/p2 /p3 /p4 /p5 /p6 /p7 /p8"},
	} {
		t.Run(name, func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
				asked, restarted, far := c.Nodes[tt.asked], c.Nodes[0], c.Nodes[2]
				var current atomic.Value
				current.Store(asked.Agent.ServeAPI())
				dial := func(ctx context.Context) (net.Conn, error) { return current.Load().(rest.DialFunc)(ctx) }
				restart := func(own, other string) {
					restarted.Stop()
					logRequest(restarted, "", own)
					logRequest(c.Nodes[1], "", other)
					restarted.Start()
					current.Store(asked.Agent.ServeAPI())
					c.Pass(time.Minute)
				}
				logRequest(far, "", "/p0")
				logRequest(far, "", "/p1")
				var out, said strings.Builder
				done := make(chan int)
				go func() {
					args := strings.Fields("logs --requests -f -n " + tt.tail)
					done <- commands.Run(t.Context(), commands.Call{Args: args, Stdout: &out, Stderr: &said, Dial: dial})
				}()
				c.Pass(10 * time.Second)
				restart("/p2", "/p3")

				c.Split(c.Rest(far), []*peertest.Node{far})
				logRequest(far, "", "/p4")
				c.Pass(11 * time.Minute) // more than a new stream overlaps with the last one
				logRequest(restarted, "", "/p5")
				restart("/p6", "/p7")
				c.Heal()
				c.Pass(3 * time.Minute)
				logRequest(far, "", "/p8")

				asked.Stop()
				code := <-done
				paths := regexp.MustCompile(`/p\d`).FindAllString(out.String(), -1)
				slices.Sort(paths)
				if got := strings.Join(paths, " "); got != tt.want || code != 7 {
					t.Errorf("got %s and exit code %d, want %s and 7:\n%s", got, code, tt.want, &said)
				}
			})
		})
	}
}
