package agent

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// A stray comma in /etc/orch/env must not keep a machine out of its cluster.
func TestListsOfWords(t *testing.T) {
	env := envWith(map[string]string{"ORCH_ALLOW": ",privileged, host-mounts,,devices,"})
	cmd, f := &cobra.Command{}, &agentFlags{}
	f.register(cmd.Flags(), env)
	testkit.Must(t, errors.Join(cmd.ParseFlags([]string{"--drivers", "docker, process,"}), fromEnvironment(cmd, env), f.parseDrivers()))
	if got, want := strings.Join(f.Allow, " ")+"; "+
		strings.Join(f.Drivers, " "), "devices host-mounts privileged; docker process"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// --ports overrides ORCH_API, which may name another node.
func TestPortsAreTyped(t *testing.T) {
	for _, c := range []struct {
		args string
		env  map[string]string
		want string
	}{
		{"", nil, "127.0.0.1:7070"},
		{"", map[string]string{"ORCH_API": "127.0.0.1:9000"}, "127.0.0.1:9000"},
		{"", map[string]string{"ORCH_API": "127.0.0.1:9000", "ORCH_PORTS": "8000"}, "127.0.0.1:9000"},
		{"", map[string]string{"ORCH_PORTS": "8000"}, "127.0.0.1:8000"},
		{"--ports 8000", map[string]string{"ORCH_API": "127.0.0.1:9000"}, "127.0.0.1:8000"},
		{"--ports 8000", map[string]string{"ORCH_API": "n1:7070,n2:7070"}, "127.0.0.1:8000"},
		{"--ports 8000 --api 127.0.0.1:9001", map[string]string{"ORCH_API": "127.0.0.1:9000"}, "127.0.0.1:9001"},
	} {
		env := envWith(c.env)
		cmd, f := &cobra.Command{}, &agentFlags{}
		f.register(cmd.Flags(), env)
		cmd.Flags().String("api", "", "")
		testkit.Must(t, cmd.ParseFlags(strings.Fields(c.args)))
		if err := errors.Join(fromEnvironment(cmd, env), f.parseAddresses(cmd, env)); err != nil || f.API != c.want {
			t.Errorf("%q with %v: the API is at %s (%v), want %s", c.args, c.env, f.API, err, c.want)
		}
	}
}

// envWith returns an Env with these environment variables.
func envWith(variables map[string]string) *console.Env {
	var environ []string
	for key, value := range variables {
		environ = append(environ, key+"="+value)
	}
	return console.NewEnv(environ)
}

func TestOnlyLabNodesTakeWeights(t *testing.T) {
	for inLab, want := range map[string]float64{"": 0, "1": 7} {
		env := envWith(map[string]string{"ORCHLAB": inLab, lab.WeightsVariable: "fit=7"})
		env.Stderr = io.Discard
		cmd, f := &cobra.Command{}, &agentFlags{}
		f.register(cmd.Flags(), env)
		testkit.Must(t, f.parse(cmd, env))
		if got := f.Weights["fit"]; got != want {
			t.Errorf("ORCHLAB=%s: got the weight %v, want %v", inLab, got, want)
		}
	}
}
