package node_test

import (
	"context"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func TestNodesSaysWhoseViewItIs(t *testing.T) {
	got := clitest.Call(clitest.ExampleCluster(), clitest.Setup{Args: []string{"nodes", "--color", "never"}, Terminal: true})
	got.Want(t, exit.Done).WantErr(t, "# seen from vps1, 3 of 4 alive\n")
}

func TestNodesShowsOldAgentsBesideANote(t *testing.T) {
	f := clitest.ExampleCluster()
	n := &f.NodeList[0]
	n.Status, n.Tasks, n.OldAgents = api.NodeDraining, 1, 2
	if got, want := clitest.Orch(f, "nodes").Out, "draining (1 left, 2 old agents)"; !strings.Contains(got, want) {
		t.Errorf("got\n%swant %q in it", got, want)
	}
}

func TestNodesBehindNAT(t *testing.T) {
	f := clitest.ExampleCluster()
	f.NodeList[0].RelayFor, f.NodeList[3].RelayFor = []string{"home", "old"}, []string{"a", "b", "c", "d"}
	f.NodeList[1].Undialable = true
	f.NodeList[2].Undialable, f.NodeList[2].Via = true, "vps1"
	clitest.CheckGolden(t, "nodes-nat", clitest.Orch(f, "nodes").Transcript())
	if got, want := clitest.Orch(f, "nodes", "-o", "csv").Out, clitest.Orch(clitest.ExampleCluster(), "nodes", "-o", "csv").Out; got != want {
		t.Errorf("got the CSV %q, want plain addresses as in %q", got, want)
	}
}

// If one node cannot be changed, the others still are.
func TestNodesAreChangedTogether(t *testing.T) {
	for line, want := range map[string]string{
		"node drain old nosuch vps1":                     "old\nvps1\n",
		"node drain -d nosuch home --format {{.Status}}": "drained\n",
		"node resume -o csv vps1 nosuch home":            "",
		"node cordon old nosuch --format {{.Cordoned}}":  "true\n",
		"node rm vps2 nosuch -o name":                    "vps2\n",
	} {
		got := clitest.Orch(clitest.ExampleCluster(), strings.Fields(line)...)
		if got.Code != exit.NotFound || !strings.HasPrefix(got.Out, want) || !strings.Contains(got.Err, "nosuch: there is no node nosuch") {
			t.Errorf("orch %s: got %s\nwant %q and that one is not there", line, got.Text(), want)
		}
		if rows := strings.Count(got.Out, "\n"); want == "" && rows != 3 {
			t.Errorf("orch %s: got %d lines, want a header and two nodes", line, rows)
		}
	}
	raw, err := clitest.ExampleCluster().Raw(t.Context(), "/v1/nodes/vps1")
	if got := clitest.Orch(clitest.ExampleCluster(), "node", "resume", "-o", "json", "vps1"); err != nil || got.Out != string(raw) {
		t.Errorf("got %s, want what the API says: %s", got.Text(), raw)
	}
}

func TestDrainWarnsOfTheOnlyRelay(t *testing.T) {
	f := clitest.ExampleCluster()
	f.NodeList[0].OnlyRelayFor = []string{"home", "old"}
	clitest.Orch(f, "node", "drain", "-d", f.NodeList[0].Name).Want(t, exit.Done, "is the only relay between home, old")
}

func TestChangeThatStaysInvisibleWarns(t *testing.T) {
	f := clitest.ExampleCluster()
	f.Drains = api.NodeReady
	got := clitest.InTime(t, f, clitest.Setup{Args: []string{"node", "drain", "-d", "home"}})
	got.Want(t, exit.Done, "does not show it yet")
}

// An agent that does not answer costs one timeout, not one for each request.
func TestNodeRemovalEndsAtTheFirstTimeout(t *testing.T) {
	f := clitest.ExampleCluster()
	f.Err = context.DeadlineExceeded
	clitest.Orch(f, "node", "rm", "unknown").Want(t, exit.Unreachable, "timed out")
}
