package hostcmd

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/contexts"
	"github.com/exitae337/orchestergo/cmd/orch/internal/machine"
	"github.com/exitae337/orchestergo/cmd/orch/internal/ssh"
)

// keepContext gives the cluster a context with its machines, and says how to use it. The cluster works without, so a failure is only a
// warning.
func (c *installCommand) keepContext(cmd *cobra.Command) {
	name, err := c.storeContext(cmd.Context())
	if err != nil {
		c.log.Warnf("the cluster gets no context: %v", err)
		c.log.Notef("to use it from here: export ORCH_API=%s%s", ssh.Scheme, c.machines[0].Name)
		return
	}
	next, _ := cli.FindTarget(c.env, &cobra.Command{}) // of a later command, which lacks the flags of this one
	switch {
	case next.Context != nil && next.Context.Name == name:
		c.log.Notef("context %s has the cluster, and commands here ask it: try orch nodes", name)
	case next.From == "ORCH_API":
		c.log.Notef("context %s has the cluster; to use it from here: unset ORCH_API; orch context use %[1]s", name)
	case c.env.Getenv("ORCH_CONTEXT") != "":
		c.log.Notef("context %s has the cluster; to use it from here: export ORCH_CONTEXT=%[1]s", name)
	case next.Context != nil:
		c.log.Notef("context %s has the cluster; to use it from here: orch context use %[1]s", name)
		c.log.Notef("until then, commands ask another cluster: that of %s", next.From)
		if m := c.machines[0]; len(m.Agent.Others()) == 0 {
			c.log.Notef("if the machine was meant for that one: orch --context %s install %s", next.Context.Name, m.Name)
		}
	case c.seed.Name != machine.Here:
		c.log.Notef("context %s has the cluster; to use it from here: orch context use %[1]s", name)
	}
}

// storeContext notes the machines in the context of their cluster, and returns its name.
func (c *installCommand) storeContext(ctx context.Context) (name string, err error) {
	in := contexts.Installation{Name: c.seed.Agent.Self.Name}
	in.Cluster, err = c.seed.ClusterID(ctx)
	if err != nil {
		return "", err
	}
	if c.seed.Name != machine.Here && !slices.Contains(c.machines, c.seed) {
		in.Members = append(in.Members, c.seed.ForContext())
	}
	for _, m := range c.machines {
		if c.plans[m].Join {
			in.Joined = append(in.Joined, m.ForContext())
		} else {
			in.Members = append(in.Members, m.ForContext())
		}
	}
	var removed []string
	err = c.env.Contexts().Edit(func(s *contexts.Set) error {
		name, removed = s.Install(in)
		return nil
	})
	if err != nil {
		return "", err
	}
	for _, other := range slices.DeleteFunc(removed, func(other string) bool { return other == name }) {
		c.log.Notef("context %s is removed: its machines are in this cluster now", other)
	}
	return name, nil
}
