package commands_test

import (
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/commands"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// runOn runs the words of line against the node that dial reaches.
func runOn(t *testing.T, dial rest.DialFunc, line string) clitest.Result {
	var out, errs strings.Builder
	code := commands.Run(t.Context(), commands.Call{
		Args: strings.Fields(line), Environ: []string{"TAG=17"}, Stdout: &out, Stderr: &errs, Dial: dial,
	})
	return clitest.Result{Line: line, Code: code, Out: out.String(), Err: errs.String()}
}

func TestCommandsOnWholeNodes(t *testing.T) {
	peertest.Short(t)
	file := clitest.Save(t, `
services:
  db:
    image: postgres:${TAG}
    volumes: ["data:/data"]
volumes:
  data:
`)
	peertest.Test(t, peertest.Options{Nodes: 3, Volumes: true}, func(t *testing.T, c *peertest.Cluster) {
		dial := c.Nodes[0].Agent.ServeAPI()
		var all sync.WaitGroup
		for _, line := range []string{"run --name web --replicas 3 nginx", "deploy -p shop " + file, "deploy --dry-run -p blog " + file} {
			all.Go(func() { runOn(t, dial, line).Want(t, exit.Done) })
		}
		all.Wait()
		runOn(t, dial, "ps -q").WantOut(t, "shop-db.0\nweb.0\nweb.1\nweb.2\n")
		runOn(t, dial, "ps -p shop --format {{.Image}}").WantOut(t, "postgres:17\n")

		from := c.OwnerOf("shop-db.0")
		to := c.Rest(from)[0]
		testkit.Write(t, filepath.Join(from.Volumes.DirOf("shop_data"), "orders"), "42")
		runOn(t, dial, "move shop-db.0 "+to.Name).Want(t, exit.Done)
		runOn(t, dial, "ps shop-db --format {{.NodeName}}").WantOut(t, to.Name+"\n")
		if got := testkit.Read(t, filepath.Join(to.Volumes.DirOf("shop_data"), "orders")); got != "42" {
			t.Errorf("got %q in the volume on %s, want 42", got, to.Name)
		}
		runOn(t, dial, "status").Want(t, exit.Done)

		victim := c.Pick(func(n *peertest.Node) bool { return n != to && peertest.Runs("web", n) > 0 })
		dial = to.Agent.ServeAPI()
		c.Crash(victim)
		c.Want["web"], c.Want["shop-db"] = 3, 1
		c.Settle(2*time.Minute, c.Live()...)
		runOn(t, dial, "ps web --format {{.State}}").WantOut(t, "running\nrunning\nrunning\n")
		if got := runOn(t, dial, "status").Want(t, exit.Failed); !strings.Contains(got.Out, victim.Name) {
			t.Errorf("got\n%swant an alert about %s", got.Transcript(), victim.Name)
		}
	})
}

func TestNamesOfCommands(t *testing.T) {
	names := commands.Names()
	for name, want := range map[string]bool{"deploy": true, "node drain": true, "dial-stdio": true, "exit-codes": false} {
		if got := slices.Contains(names, name); got != want {
			t.Errorf("%s is listed: got %t, want %t", name, got, want)
		}
	}
}
