package requests_test

import (
	"context"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/commands"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/peer/network/httpproxy"
	"github.com/exitae337/orchestergo/peer/network/requestlog"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/peer/rpc"
)

// logRequest writes a request to the log of n as an old agent does, since nodes in virtual time have no proxy.
func logRequest(n *peertest.Node, job, path string) {
	l := requestlog.New(filepath.Join(n.DataDir, identity.Requests), testkit.Quiet())
	l.Set(api.RequestLogOn, func(job string) string { return map[string]string{"shop-web": "shop"}[job] })
	l.Add(httptest.NewRequest("GET", path, nil), httpproxy.Outcome{Job: job, Status: 200, Began: time.Now()})
	l.Close()
	n.Cluster.Pass(2 * time.Second)
}

// breakRequestLog makes n fail to read its request log until it restarts.
func breakRequestLog(n *peertest.Node) {
	rpc.RequestLog.Handle(n.Agent.State().RPC, func(context.Context, rpc.RequestLogRequest) (rpc.LogsResponse, error) {
		return rpc.LogsResponse{}, api.Errorf(api.Internal, "the disk has failed")
	})
}

func TestRequestLogCommands(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		web := peertest.Service("shop-web", 1)
		web.Labels = map[string]string{api.LabelProject: "shop"}
		c.Run(time.Minute, web, peertest.Service("blog", 1))
		logRequest(c.Nodes[2], "shop-web", "/p1")
		logRequest(c.Nodes[0], "blog", "/p2")
		logRequest(c.Nodes[1], "shop-web", "/p3")
		logRequest(c.Nodes[2], "", "/p4")
		dial := c.Nodes[0].Agent.ServeAPI()
		check := func(line string, wantCode int, wantPaths string, texts ...string) {
			t.Helper()
			var out strings.Builder
			code := commands.Run(t.Context(), commands.Call{Args: strings.Fields(line), Stdout: &out, Stderr: &out, Dial: dial})
			paths := strings.Join(regexp.MustCompile(`/p\d`).FindAllString(out.String(), -1), " ")
			if code != wantCode || paths != wantPaths {
				t.Errorf("orch %s: got %d and %q, want %d and %q:\n%s", line, code, paths, wantCode, wantPaths, &out)
			}
			for _, want := range texts {
				if !strings.Contains(out.String(), want) {
					t.Errorf("orch %s: got %q, want %q in it", line, &out, want)
				}
			}
		}
		check("logs --requests", 0, "/p1 /p2 /p3 /p4")
		check("logs --requests -n 1", 0, "/p2 /p3 /p4")
		check("logs --requests --since 5s", 0, "/p3 /p4")
		check("logs --requests -p shop", 0, "/p1 /p3")
		check("logs --requests -p shop web -o json", 0, "/p1 /p3", `[{"time":`, `"node":"`+c.Nodes[2].Name)
		check("logs --requests blog shop-web -o ndjson", 0, "/p1 /p2 /p3", "}\n{")
		check("logs --requests blog.0", 0, "", "no requests found")
		check("logs --requests nothing", 3, "", "nothing")
		check("logs --requests -f -o json", 2, "", "ndjson")
		check("logs blog -o json", 2, "", "requires --requests")
		check("domain logging", 0, "", "on\n")
		check("domain logging loud", 2, "", "with-queries")
		check("domain logging off", 0, "", "off\n")
		breakRequestLog(c.Nodes[1])
		c.Crash(c.Nodes[2])
		check("logs --requests", 0, "/p2", "the request log is off",
			c.Nodes[1].Name+" is incomplete (the disk has failed",
			c.Nodes[2].Name+" is incomplete (node unreachable)")
	})
}

// A reader gets each new request once, and no earlier one, while a node fails, restarts and is cut off.
func TestFollowRequestLog(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		asked, other := c.Nodes[0], c.Nodes[2]
		logRequest(other, "", "/earlier")
		breakRequestLog(other)
		ctx, cancel := context.WithCancel(t.Context())
		got, done := "", make(chan error)
		go func() {
			done <- asked.Agent.RequestLog(ctx, nil, api.LogOptions{Follow: true}, func(l api.LogLine) error {
				if l.Fault == nil {
					got += l.Request.Path
				}
				return nil
			})
		}()
		c.Pass(time.Second)
		logRequest(asked, "", "/1")
		for _, path := range []string{"/2", "/3"} {
			other.Stop()
			logRequest(other, "", path)
			other.Start()
			c.Pass(30 * time.Second)
		}
		c.Split(c.Rest(other), []*peertest.Node{other})
		logRequest(other, "", "/4")
		c.Pass(time.Minute)
		c.Heal()
		c.Pass(2 * time.Minute)
		cancel()
		<-done
		if want := "/1/2/3/4"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}

func TestRequestLogSettingsMeet(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2}, func(t *testing.T, c *peertest.Cluster) {
		c.Split(c.Nodes[:1], c.Nodes[1:])
		for i, mode := range []api.RequestLogMode{api.RequestLogWithQueries, api.RequestLogOff} {
			c.Pass(time.Minute)
			c.Did(c.Nodes[i].Agent.SetRequestLogSettings(t.Context(), api.RequestLogSettings{Mode: mode}))
		}
		c.Heal()
		c.Pass(2 * time.Minute)
		for _, n := range c.Nodes {
			if got, err := n.Agent.RequestLogSettings(t.Context()); got.Mode != api.RequestLogOff {
				t.Errorf("%s has %q and %v, want off", n.Name, got.Mode, err)
			}
		}
	})
}
