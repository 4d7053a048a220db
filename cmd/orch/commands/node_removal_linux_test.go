package commands_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/commands"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// These tests remove nodes through a node that sees no majority. The volume app is on n0, and has a copy on n1.

const forkWarning = "volume app could get a second writer"

func clientOf(t *testing.T, node *peertest.Node) *rest.Client {
	const address = "http://node.invalid"
	client, err := rest.NewClientWithDialers([]string{address}, "", map[string]rest.DialFunc{address: node.Agent.ServeAPI()})
	testkit.Must(t, err)
	return client
}

// runOnTerminal runs a command for a user who types the answer.
func runOnTerminal(t *testing.T, client *rest.Client, line, answer string) clitest.Result {
	var out, errs strings.Builder
	env := console.NewEnv(nil)
	env.Stdin, env.Stdout, env.Stderr = strings.NewReader(answer), &out, &errs
	env.IsTerminal = func(stream any) bool { return stream != env.Stdout }
	env.Connect = func([]string, string) (console.Client, error) { return client, nil }
	env.NoCompletion = true

	code := commands.Execute(t.Context(), env, strings.Fields(line))
	return clitest.Result{Line: line, Code: code, Out: out.String(), Err: errs.String()}
}

func TestRemovalInAMinorityAsksFirst(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.runWithCopy()
		r.must("run --name plain -v other:/data --constraint node.hostname==n0 db:1")
		r.Split(r.Nodes[:1], r.Nodes[1:])
		r.awaitTask("db", 1)
		client := clientOf(t, r.Nodes[0])

		runOnTerminal(t, client, "node rm n1 n2 --dry-run", "").Want(t, exit.Done, forkWarning)
		got := runOnTerminal(t, client, "node rm n1 n2", "n\n").Want(t, exit.Refused, forkWarning, "--yes")
		if strings.Count(got.Err, "[y/N]") != 1 {
			t.Errorf("got %q, want one question", got.Err)
		}

		// Scripts and the API get the same refusal.
		runOn(t, r.Nodes[0].Agent.ServeAPI(), "node rm n1").Want(t, exit.Refused, forkWarning, "--yes")
		r.Refused(api.SecondWriter, forkWarning)(client.RemoveNode(t.Context(), "n2", api.NodeRemoval{}))
		removed, err := client.RemoveNode(t.Context(), "n2", api.NodeRemoval{Force: true})
		testkit.Must(t, err)
		if all := removed.Warnings; len(all) != 2 || all[0].Code != api.WarnSecondWriter || all[0].Subject != "app" ||
			all[1].Code != api.WarnNotBanned {
			t.Errorf("got the warnings %+v, want second_writer for app, and not_banned", all)
		}

		runOnTerminal(t, client, "node rm n1 --dry-run", "").Want(t, exit.Done, "does not ban node n1", "orch token rotate")
		runOnTerminal(t, client, "node rm n1", "y\n").Want(t, exit.Done, forkWarning, "does not ban node n1", "orch token rotate")
	})
}

func TestRemovalIsTheWayOutAfterMostNodesAreLost(t *testing.T) {
	ways := map[string]func(*testing.T, *peertest.Node) clitest.Result{
		"script": func(t *testing.T, n *peertest.Node) clitest.Result {
			return runOn(t, n.Agent.ServeAPI(), "node rm --yes n0 n2")
		},
		"answer": func(t *testing.T, n *peertest.Node) clitest.Result {
			return runOnTerminal(t, clientOf(t, n), "node rm n0 n2", "y\n")
		},
	}
	for name, remove := range ways {
		t.Run(name, func(t *testing.T) {
			withVolumes(t, func(t *testing.T, r *volumeRig) {
				r.runWithCopy()
				r.Crash(r.Nodes[0], r.Nodes[2])
				r.Pass(2 * time.Minute)

				remove(t, r.Nodes[1]).Want(t, exit.Done, forkWarning)
				r.awaitTask("db", 1)
			})
		})
	}
}

func TestRemovalWithoutARiskDoesNotAsk(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.runWithCopy()
		r.Split(r.Nodes[:2], r.Nodes[2:])
		r.Pass(2 * time.Minute)

		// One side has a majority, and the other has no copy.
		for node, line := range map[int]string{0: "node rm n2", 2: "node rm n0 n1"} {
			got := runOnTerminal(t, clientOf(t, r.Nodes[node]), line, "").Want(t, exit.Done)
			if strings.Contains(got.Err, "second writer") {
				t.Errorf("%s: got %q, want no warning of a second writer", line, got.Err)
			}
		}
	})
}
