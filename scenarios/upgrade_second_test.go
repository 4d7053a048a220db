package scenarios_test

import (
	"context"
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios"
)

// TestUpgradeFromTheSecondRelease upgrades a cluster of the second release, one node after the other.
// All that its nodes have stored is there afterwards, the tasks are the same processes, and nodes of
// both releases share the work meanwhile.
func TestUpgradeFromTheSecondRelease(t *testing.T) {
	t.Parallel()
	ctx, lab, upgrade := startOld(t, buildRelease(t, secondRelease))
	first, old := lab.Nodes()[0], lab.Nodes()[2]

	web, each, once, eu := sleeper("web", 6), sleeper("each", 1), sleeper("once", 2), sleeper("eu", 2)
	web.Update.Monitor = new(api.Duration(2 * time.Second))
	each.Type = api.GlobalJob
	once.Type, once.Restart.Policy, once.Command = api.BatchJob, "no", []string{"true"}
	eu.Constraints = []string{"node.labels.zone==eu"}
	_, err := old.Service().LabelNode(ctx, string(old.ID()), api.LabelChange{"zone": new("eu")})
	must(t, err)
	for _, j := range []api.Job{web, each, once, eu} {
		submit(ctx, t, old, j)
	}
	err = old.Service().SetSecret(ctx, "password", []byte("hunter2"))
	must(t, err)
	settle(ctx, t, lab, "web", 6, 20*time.Second)
	settle(ctx, t, lab, "each", 3, 20*time.Second)
	settle(ctx, t, lab, "eu", 2, 20*time.Second)
	eventually(ctx, t, "the batch job is complete", 20*time.Second, jobIs(old, "once", api.JobComplete))
	specs := specifications(ctx, t, old)
	secrets, err := old.Service().Secrets(ctx)
	must(t, err)
	tasks, procs := identities(ctx, t, lab)

	upgrade(first, specs)
	shared := sleeper("shared", 6)
	place(ctx, t, lab, first, shared, 20*time.Second)
	_, err = old.Service().Scale(ctx, "shared", 7, api.WriteOptions{})
	must(t, err)
	settle(ctx, t, lab, "shared", 7, 20*time.Second)
	if here := on(ctx, t, first, "shared")[first.ID()]; here == 0 || here == 7 {
		t.Errorf("the upgraded node has %d of 7 tasks that all can run, want some", here)
	}
	onlyUpgraded(ctx, t, lab, first)
	remove(ctx, t, first, "shared")
	eventually(ctx, t, "shared is gone", 20*time.Second, func(ctx context.Context) error { return lab.CheckGone(ctx, "shared") })
	upgrade(lab.Nodes()[1], specs)
	upgrade(old, specs)

	settle(ctx, t, lab, "web", 6, 20*time.Second)
	tasksAfter, procsAfter := identities(ctx, t, lab)
	if !maps.Equal(tasksAfter, tasks) || !maps.Equal(procsAfter, procs) {
		t.Errorf("after the upgrade there are the tasks %v and processes %v, want %v and %v", tasksAfter, procsAfter, tasks, procs)
	}
	for _, n := range lab.Nodes() {
		got, err := n.Service().Secrets(ctx)
		must(t, err)
		if len(got) != 1 || got[0].Name != "password" || got[0].Version != secrets[0].Version {
			t.Errorf("%s has the secrets %+v, want %+v", n.Name, got, secrets)
		}
	}
}

// onlyUpgraded submits a job with something that nodes of the second release do not know. They leave it
// alone, whoever is asked.
func onlyUpgraded(ctx context.Context, t *testing.T, lab *scenarios.Lab, upgraded *scenarios.Node) {
	t.Helper()
	rests := sleeper("rests", 6)
	rests.Restart.Policy = "no" // the second release would start its tasks again
	submit(ctx, t, upgraded, rests)
	eventually(ctx, t, "only the upgraded node runs its tasks", 20*time.Second, func(ctx context.Context) error {
		if where := on(ctx, t, upgraded, "rests"); len(where) != 1 || where[upgraded.ID()] == 0 {
			return fmt.Errorf("they are on %v, and %s is upgraded", where, upgraded.ID())
		}
		return nil
	})
	remove(ctx, t, upgraded, "rests")
	eventually(ctx, t, "rests is gone", 20*time.Second, func(ctx context.Context) error { return lab.CheckGone(ctx, "rests") })
}
