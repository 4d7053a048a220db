package agent_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/commands"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/identity"
)

// A joiner is an agent that knows some nodes, and notes the tokens with which it is asked to join.
type joiner struct {
	*clitest.Fake
	known        int
	withoutToken error // its answer to a request without one
	tokens       []string
}

func (j *joiner) Cluster(context.Context) (api.Cluster, error) {
	return api.Cluster{Nodes: api.NodeCount{Known: j.known}}, nil
}

func (j *joiner) JoinCluster(_ context.Context, asked api.Joining) (api.Joined, error) {
	j.tokens = append(j.tokens, asked.Token)
	if asked.Token == "" {
		return api.Joined{Already: true}, j.withoutToken
	}
	return api.Joined{}, nil
}

func TestJoinWithoutToken(t *testing.T) {
	secret := identity.NewSecret()
	for _, tt := range []struct {
		name     string
		agent    joiner
		variable string // ORCH_TOKEN
		code     int
		tokens   []string
	}{
		{"a member", joiner{known: 3}, "", exit.Done, []string{""}},
		{"a member, with a token for the API", joiner{known: 3}, secret.APIToken(), exit.Done, []string{""}},
		{"a member, with a join token", joiner{known: 3}, secret.Token(), exit.Done, []string{secret.Token()}},
		{"a member with an old secret", joiner{known: 3, withoutToken: api.Errorf(api.WrongToken, "no")}, "", exit.Forbidden, []string{""}},
		{"alone", joiner{known: 1}, "", exit.Usage, nil},
	} {
		var errs strings.Builder
		tt.agent.Fake = clitest.NewCluster(nil)
		env := clitest.NewEnv(map[string]string{"ORCH_TOKEN": tt.variable})
		env.Stderr, env.Connect = &errs, func([]string, string) (console.Client, error) { return &tt.agent, nil }
		code := commands.Execute(t.Context(), env, []string{"join", "n1"})
		if code != tt.code || !slices.Equal(tt.agent.tokens, tt.tokens) {
			t.Errorf("%s: got exit code %d after the tokens %q, want %d after %q\n%s",
				tt.name, code, tt.agent.tokens, tt.code, tt.tokens, &errs)
		}
	}
}

func TestJoinActsOnlyOnTheNamedDirectory(t *testing.T) {
	open := func() *identity.Dir {
		dir, err := identity.Open(t.TempDir())
		testkit.Must(t, err)
		testkit.Must(t, dir.Close())
		return dir
	}
	own, other, damaged := open(), open(), open()
	testkit.Write(t, damaged.File("key"), "x")
	token := identity.NewSecret().Token()

	for _, tt := range []struct {
		flags, variable string
		code            int
		says            string
	}{
		{"", "", exit.Done, ""},
		{"--data-dir " + own.Path, "", exit.Done, ""},
		{"--data-dir " + damaged.Path, "", exit.Done, "warning: cannot verify"},
		{"--data-dir " + own.File("new"), "", exit.Error, "127.0.0.1:7070 is in use"},
		{"--data-dir " + other.Path, "", exit.Error, "--ports"},
		{"--ports 7080 --data-dir " + other.Path, "", exit.Error, "127.0.0.1:7080 is in use"},
		{"", other.Path, exit.Error, "--ports"},
	} {
		f := clitest.NewCluster(nil)
		f.OwnView.Node = own.ID
		variables := map[string]string{"ORCH_TOKEN": token, "ORCH_DATA_DIR": tt.variable}
		got := clitest.Call(f, clitest.Setup{Args: strings.Fields("join n1 " + tt.flags), Env: variables}).Want(t, tt.code, tt.says)
		if joined, want := got.Calls != "", tt.code == exit.Done; joined != want {
			t.Errorf("%+v: got the calls %q, want a join: %v", tt, got.Calls, want)
		}
	}
}
