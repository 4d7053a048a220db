package context

import (
	"context"
	"fmt"

	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/contexts"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// store has edit make or change the named context. If its addresses are new, it first asks them which cluster they are in, and does not
// lock the file meanwhile: so edit is called twice.
func store(ctx context.Context, env *console.Env, name string, hasNewAddresses bool, edit func(*contexts.Set) error) error {
	if !hasNewAddresses {
		return env.Contexts().Edit(edit)
	}
	draft, err := env.Contexts().Read()
	if err != nil {
		return err
	}
	if err := edit(&draft); err != nil {
		return err
	}
	c, _ := draft.Get(name) // edit has found or added it
	id, err := commonCluster(ctx, env, *c)
	if err != nil {
		return err
	}
	err = env.Contexts().Edit(func(s *contexts.Set) error {
		if err := edit(s); err != nil || id == "" {
			return err
		}
		stored, _ := s.Get(name)
		stored.Cluster = id
		return nil
	})
	if err == nil && id != "" && c.Cluster != "" && id != c.Cluster {
		env.ReportOnce().Warnf("context %s now points to a different cluster", name)
	}
	return err
}

// commonCluster returns the ID of the cluster at the addresses of c, or "" if none answers. It fails if they lead to several.
func commonCluster(ctx context.Context, env *console.Env, c contexts.Context) (common string, _ error) {
	first := "" // the address that has given common
	for _, address := range c.Addresses {
		id, err := env.ClusterAt(ctx, address, c.Token)
		switch {
		case ctx.Err() != nil:
			return "", ctx.Err()
		case err != nil:
			env.ReportOnce().Warnf("cannot query %s: %v", address, err)
		case first == "":
			first, common = address, id
		case id != common:
			return "", &exit.Fault{Err: fmt.Errorf("%s and %s are in different clusters", first, address), Code: exit.Refused,
				Hint: "the context was not saved; create a separate context for each cluster"}
		}
	}
	return common, nil
}
