package host

import (
	"errors"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/contexts"
	"github.com/exitae337/orchestergo/cmd/orch/internal/machine"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

func TestWarnOfSecondCluster(t *testing.T) {
	other := []contexts.Machine{{Address: "ssh://root@first", Node: "first"}}
	same := []contexts.Machine{{Address: "ssh://root@alias", Node: "self"}}
	for name, tt := range map[string]struct {
		saved  []contexts.Machine
		change func(*candidate)
		want   bool
	}{
		"the first cluster":       {nil, func(*candidate) {}, false},
		"a bare host":             {other, func(*candidate) {}, true},
		"a single node":           {other, func(c *candidate) { run(c, "own") }, true},
		"the context's only node": {same, func(c *candidate) { run(c, "own") }, false},
		"a member of a cluster":   {other, func(c *candidate) { run(c, "own", "fifth") }, false},
		"a stopped node":          {other, func(c *candidate) { c.Cluster = "own" }, false},
	} {
		variables := map[string]string{"HOME": t.TempDir()}
		env := &console.Env{
			Getenv:  func(name string) string { return variables[name] },
			Connect: func([]string, string) (console.Client, error) { return nil, errors.ErrUnsupported }, // hides this host's agent
		}
		if tt.saved != nil {
			testkit.Must(t, env.Contexts().Edit(func(s *contexts.Set) error {
				s.Install(contexts.Installation{Cluster: "id", Name: "first", Members: tt.saved})
				return nil
			}))
		}
		seed := candidate{Facts: bare("root@fourth")}
		tt.change(&seed)

		var said strings.Builder
		c := installCommand{env: env, log: machine.NewLog(output.ReportTo(&said)), seed: &machine.Machine{Facts: seed.Facts}}
		c.warnOfSecondCluster(&cobra.Command{}, []string{seed.Name})
		if got := strings.HasSuffix(said.String(), "orch --context first install root@fourth\n"); got != tt.want {
			t.Errorf("%s: got %q, want a warning: %v", name, &said, tt.want)
		}
	}
}
