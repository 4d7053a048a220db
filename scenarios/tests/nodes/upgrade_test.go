package nodes_test

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/releasetest"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// specifications returns the jobs of a node by name, without their status.
func specifications(ctx context.Context, t *testing.T, n *lab.Node) map[string]string {
	t.Helper()
	jobs, err := n.Service().Jobs(ctx)
	must(t, err)
	out := map[string]string{}
	for _, j := range jobs {
		j.MaxParallel = j.Parallelism() // earlier releases show the default as 1
		b, err := json.Marshal(j.Spec())
		must(t, err)
		out[j.Name] = fmt.Sprintf("%s %s %s %s", j.ID, j.ETag, j.Template, b)
	}
	return out
}

// TestOldReleaseIsRefused upgrades one node of a cluster that is a release too old for that. The node does nothing but name the way, and
// no task is lost. Later, an old agent returns to the upgraded cluster, and is kept out.
func TestOldReleaseIsRefused(t *testing.T) {
	rig.ParallelLong(t)
	ctx, c := startReleased(t, 3, releasetest.V09)
	n1, n2, n3 := c.Nodes()[0], c.Nodes()[1], c.Nodes()[2]
	web := c.sleeper("web", 6)
	web.FailoverAfter = api.Duration(time.Hour)
	rig.Place(ctx, t, c.Lab, n3, web, rig.Patience)
	specs := specifications(ctx, t, n3)
	tasks, procs := rig.Identities(ctx, t, c.Lab)

	must(t, c.Terminate(ctx, n1))
	c.upgraded.Store(n1.Name, true)
	if restartsSoon(ctx, c.Lab, n1) {
		t.Error("a node is ready beside members of an old release")
	}
	c.refusesWrite(ctx, n1, "upgrade orch on node", "to 0.10.0 first", "stop all agents")
	c.refusesWrite(ctx, n2, "0.9.0", "0.10.0")

	c.upgrade(ctx, specs, n2, n3)
	rig.Settle(ctx, t, c.Lab, "web", 6, rig.Patience)
	tasksAfter, procsAfter := rig.Identities(ctx, t, c.Lab)
	if !maps.Equal(tasksAfter, tasks) || !maps.Equal(procsAfter, procs) {
		t.Errorf("after the upgrade there are the tasks %v and processes %v, want %v and %v", tasksAfter, procsAfter, tasks, procs)
	}

	must(t, c.Terminate(ctx, n3))
	c.upgraded.Delete(n3.Name)
	must(t, n3.Run(ctx, "start"))
	rig.Eventually(ctx, t, "the others say that the old node has to be upgraded", rig.Patience, func(ctx context.Context) error {
		cluster, err := n1.Service().Cluster(ctx)
		if err == nil && !strings.Contains(fmt.Sprint(cluster.Alarms), "upgrade orch on node "+n3.GossipAddr()+" to 0.10.0 first") {
			err = fmt.Errorf("there are %v", cluster.Alarms)
		}
		return err
	})
	if _, err := n3.Service().Scale(ctx, "web", 1, api.WriteOptions{}); err == nil {
		t.Error("a node of an old release accepts a write in a cluster of this one")
	}

	must(t, c.Terminate(ctx, n2))
	must(t, c.Restart(ctx, n2)) // it gets ready, since n1 acts
	_, err := n2.Service().Scale(ctx, "web", 7, api.WriteOptions{})
	must(t, err)
}

// restartsSoon starts the agent of a node, and reports whether it is ready within five seconds.
func restartsSoon(ctx context.Context, lab *lab.Lab, n *lab.Node) bool {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	return lab.Restart(ctx, n) == nil
}

// A releasedLab is a lab whose nodes run a release until they are upgraded to this build.
type releasedLab struct {
	*lab.Lab
	t        *testing.T
	release  releasetest.Release
	upgraded sync.Map // has the names of the nodes that start with this build
}

func startReleased(t *testing.T, nodes int, release releasetest.Release) (ctx context.Context, c *releasedLab) {
	t.Helper()
	binary := release.Binary(t)
	c = &releasedLab{t: t, release: release}
	ctx, c.Lab = rig.StartLab(t, nodes, lab.Config{BinaryOf: func(node string) string {
		if _, is := c.upgraded.Load(node); is {
			return ""
		}
		return binary
	}})
	return ctx, c
}

// sleeper returns a [rig.Sleeper] that the lab's release accepts.
func (c *releasedLab) sleeper(name string, replicas int) api.Job {
	return c.release.Adapt(rig.Sleeper(name, replicas))
}

// upgrade stops the agents of the nodes, starts them with this build, and checks that each has these jobs then.
func (c *releasedLab) upgrade(ctx context.Context, jobs map[string]string, nodes ...*lab.Node) {
	c.t.Helper()
	for _, n := range nodes {
		must(c.t, c.Terminate(ctx, n))
		c.upgraded.Store(n.Name, true)
	}
	rig.BringBack(ctx, c.t, c.Lab, nodes...)

	for _, n := range nodes {
		if got := specifications(ctx, c.t, n); !maps.Equal(got, jobs) {
			c.t.Errorf("after its upgrade %s has the jobs %v, want %v", n.Name, got, jobs)
		}
	}
}

// refusesWrite waits until the agent of n answers, and checks that this build's orch scale fails there with these words.
func (c *releasedLab) refusesWrite(ctx context.Context, n *lab.Node, words ...string) {
	c.t.Helper()
	rig.Eventually(ctx, c.t, n.Name+" answers", rig.Patience, func(ctx context.Context) error {
		_, err := n.Service().Version(ctx)
		return err
	})

	out, err := c.Orch(ctx, "scale", "--detach", "--api", n.APIAddr(), "web=7")
	must(c.t, err)
	if out.Code == 0 {
		c.t.Errorf("orch scale at %s: got %+v, want a refusal", n.Name, out)
	}
	rig.Says(c.t, "orch scale at "+n.Name, out.Stderr, words...)
}

// TestUpgrade upgrades a cluster of each release. All that its nodes have stored is there afterwards, and the tasks are the same
// processes. The latest release is upgraded node by node, and shares the work with this build meanwhile. For the others, all agents stop.
func TestUpgrade(t *testing.T) {
	t.Parallel() // its subtests take turns
	for _, release := range releasetest.All {
		t.Run(release.Version, func(t *testing.T) {
			rig.ParallelLong(t)
			upgradeFrom(t, release)
		})
	}
}

// upgradeFrom is TestUpgrade for one release.
func upgradeFrom(t *testing.T, release releasetest.Release) {
	ctx, c := startReleased(t, 3, release)
	last := c.Nodes()[2]
	c.placeJobsOfFormat(ctx, release.Format)
	var secrets []api.Secret
	if release.Format >= api.FormatTwo {
		_, err := last.Service().SetSecret(ctx, "password", []byte("hunter2"), api.SecretOptions{})
		must(t, err)
		secrets, err = last.Service().Secrets(ctx)
		must(t, err)
	}
	specs := specifications(ctx, t, last)
	tasks, procs := rig.Identities(ctx, t, c.Lab)

	if release == releasetest.Latest {
		c.upgrade(ctx, specs, c.Nodes()[0])
		c.shareWork(ctx, c.Nodes()[0], last)
		c.upgrade(ctx, specs, c.Nodes()[1])
		c.upgrade(ctx, specs, last)
	} else {
		c.upgrade(ctx, specs, c.Nodes()...)
	}

	rig.Settle(ctx, t, c.Lab, "web", 6, rig.Patience)
	tasksAfter, procsAfter := rig.Identities(ctx, t, c.Lab)
	if !maps.Equal(tasksAfter, tasks) || !maps.Equal(procsAfter, procs) {
		t.Errorf("after the upgrade there are the tasks %v and processes %v, want %v and %v", tasksAfter, procsAfter, tasks, procs)
	}
	sameVersion := func(a, b api.Secret) bool { return a.Name == b.Name && a.Version == b.Version }
	for _, n := range c.Nodes() {
		got, err := n.Service().Secrets(ctx)
		must(t, err)
		if !slices.EqualFunc(got, secrets, sameVersion) {
			t.Errorf("%s has the secrets %+v, want %+v", n.Name, got, secrets)
		}
	}
}

// placeJobsOfFormat runs the service web with six tasks, and jobs with fields of each format up to the given one.
func (c *releasedLab) placeJobsOfFormat(ctx context.Context, format int) {
	t, n := c.t, c.Nodes()[2]
	web, once := c.sleeper("web", 6), c.sleeper("once", 2)
	web.Labels = map[string]string{"team": "a"}
	once.Type, once.Command = api.BatchJob, []string{"true"}
	if format == api.FormatOne {
		web.FailoverAfter = api.Duration(time.Hour)
	} else {
		web.Update.Monitor = new(api.Duration(2 * time.Second))
		once.Restart.Policy = "no"
	}
	rig.Submit(ctx, t, n, once)
	rig.Place(ctx, t, c.Lab, n, web, rig.Patience)
	rig.Eventually(ctx, t, "the batch job is complete", rig.Patience, rig.JobIs(n, "once", api.JobComplete))

	if format >= api.FormatTwo {
		each, eu := c.sleeper("each", 1), c.sleeper("eu", 2)
		each.Type = api.GlobalJob
		eu.Constraints = []string{"node.labels.zone==eu"}
		_, err := n.Service().LabelNode(ctx, string(n.ID()), api.LabelChange{"zone": new("eu")})
		must(t, err)
		rig.Submit(ctx, t, n, each)
		rig.Place(ctx, t, c.Lab, n, eu, rig.Patience)
		rig.Settle(ctx, t, c.Lab, "each", 3, rig.Patience)
	}
	if format >= api.FormatFive {
		rig.Place(ctx, t, c.Lab, n, c.release.Adapt(formatFiveJob("five")), rig.Patience)
	}
	if format >= api.FormatSix {
		rig.Place(ctx, t, c.Lab, n, c.release.Adapt(formatSixJob("six")), rig.Patience)
	}
	if format >= api.FormatSeven {
		rig.Place(ctx, t, c.Lab, n, formatSevenJob("seven"), rig.Patience)
	}
}

// shareWork checks that a job with default settings, written by the upgraded node, runs on both releases and can be changed at both.
func (c *releasedLab) shareWork(ctx context.Context, upgraded, old *lab.Node) {
	t := c.t
	rig.Place(ctx, t, c.Lab, upgraded, rig.Sleeper("shared", 6), rig.Patience)
	_, err := old.Service().Scale(ctx, "shared", 7, api.WriteOptions{})
	must(t, err)
	rig.Settle(ctx, t, c.Lab, "shared", 7, rig.Patience)
	if here := rig.On(ctx, t, upgraded, "shared")[upgraded.ID()]; here == 0 || here == 7 {
		t.Errorf("the upgraded node has %d of 7 tasks that all can run, want some", here)
	}

	// Both releases must hash a request alike, or a retry at the other one is refused.
	once := api.WriteOptions{Key: "retried"}
	_, err = old.Service().Put(ctx, rig.Sleeper("shared", 8), once)
	must(t, err)
	retried, err := upgraded.Service().Put(ctx, rig.Sleeper("shared", 8), once)
	if err != nil || !retried.Existed {
		t.Errorf("a retry at the upgraded node: got %+v and %v, want that it changes nothing", retried, err)
	}

	rig.Remove(ctx, t, upgraded, "shared")
	rig.Eventually(ctx, t, "shared is gone", rig.Patience, func(ctx context.Context) error { return c.CheckGone(ctx, "shared") })
}

// formatFiveJob returns a job with fields that were released with format 5.
func formatFiveJob(name string) api.Job {
	j := rig.Sleeper(name, 2)
	j.Priority = 10
	j.Update.Canary = 1
	return j
}

// formatSixJob returns a job with fields that were released with format 6.
func formatSixJob(name string) api.Job {
	j := rig.Sleeper(name, 2)
	j.Apart = name
	j.Autoscale = api.Autoscale{Max: 3, CPU: 500}
	return j
}

// formatSevenJob returns a job with a field that was released with format 7.
func formatSevenJob(name string) api.Job {
	j := rig.Sleeper(name, 2)
	j.Restart.Policy = "on-failure"
	j.MaxRestarts = 3
	return j
}

// TestDowngrade returns a cluster to the latest release node by node, after an automatic move has left its record.
func TestDowngrade(t *testing.T) {
	rig.Parallel(t)
	release := releasetest.Latest.Binary(t)
	var downgraded sync.Map
	ctx, l := rig.StartLab(t, 3, lab.Config{BinaryOf: func(node string) string {
		if _, is := downgraded.Load(node); is {
			return release
		}
		return ""
	}})
	first := l.Nodes()[0]

	// The large task needs a whole node, so a replica has to make room there.
	web := formatSixJob("web")
	web.Update.Monitor = new(api.Duration(time.Second))
	rig.Place(ctx, t, l, first, web, rig.Patience)
	occupied := slices.Collect(maps.Keys(rig.On(ctx, t, first, "web")))[0]
	node, err := first.Service().Node(ctx, string(occupied))
	must(t, err)
	large := rig.Sleeper("large", 1)
	large.Resources.CPUs = node.Capacity.CPUs
	large.Constraints = []string{"node.hostname==" + node.Name}
	rig.Place(ctx, t, l, first, large, rig.Patience)
	rig.Settle(ctx, t, l, "web", 2, rig.Patience)

	specs := specifications(ctx, t, first)
	tasks, procs := rig.Identities(ctx, t, l)
	for _, n := range l.Nodes() {
		must(t, l.Terminate(ctx, n))
		downgraded.Store(n.Name, true)
		rig.BringBack(ctx, t, l, n)
		if got := specifications(ctx, t, n); !maps.Equal(got, specs) {
			t.Errorf("after its downgrade %s has the jobs %v, want %v", n.Name, got, specs)
		}
	}

	rig.Settle(ctx, t, l, "web", 2, rig.Patience)
	tasksAfter, procsAfter := rig.Identities(ctx, t, l)
	if !maps.Equal(tasksAfter, tasks) || !maps.Equal(procsAfter, procs) {
		t.Errorf("after the downgrade there are the tasks %v and processes %v, want %v and %v", tasksAfter, procsAfter, tasks, procs)
	}
}
