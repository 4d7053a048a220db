package requests_test

import (
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// The header names each unreachable node once, and the trailer or the body still lists each task.
func TestClusterLogsNameUnreachableNodes(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		printLines(c, 1)
		web := peertest.Service("web", 6)
		web.OnPartition = "freeze"
		c.Pass(10 * time.Second)
		c.Run(time.Minute, web)

		dial := c.Nodes[0].Agent.ServeAPI()
		client := http.Client{Timeout: time.Second, Transport: &http.Transport{
			DisableKeepAlives: true,
			DialContext:       func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx) },
		}}
		check := func(query, accept, wantHeader string, wantFaults int) {
			t.Helper()
			req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://localhost/v1/jobs/web/logs?"+query, nil)
			testkit.Must(t, err)
			req.Header.Set("Accept", accept)
			res, err := client.Do(req)
			testkit.Must(t, err)
			defer res.Body.Close()

			body, _ := io.ReadAll(res.Body) // a followed log ends with the client's timeout
			header := res.Header.Get("Orch-Log-Unreachable")
			faults := strings.Count(string(body)+res.Trailer.Get("Orch-Log-Faults"), "node unreachable")
			if res.StatusCode != http.StatusOK || header != wantHeader || faults != wantFaults {
				t.Errorf("%s as %s: got %s, %q and %d faults; want 200, %q and %d",
					query, accept, res.Status, header, faults, wantHeader, wantFaults)
			}
		}
		check("tail=all", "text/plain", "", 0)

		c.Crash(c.Nodes[1:]...)
		c.Pass(time.Minute)
		for _, tail := range []string{"tail=all", "tail=0"} {
			check(tail, "text/plain", "n1, n2", 4)
			check(tail, "application/x-ndjson", "n1, n2", 4)
			check(tail+"&follow", "text/plain", "n1, n2", 0)
			check(tail+"&follow", "application/x-ndjson", "n1, n2", 4)
		}
	})
}
