package scenarios_test

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/releasetest"
)

// specifications returns the jobs of a node by name, without their status.
func specifications(ctx context.Context, t *testing.T, n *lab.Node) map[string]string {
	t.Helper()
	jobs, err := n.Service().Jobs(ctx)
	must(t, err)
	out := map[string]string{}
	for _, j := range jobs {
		b, err := json.Marshal(j.Spec())
		must(t, err)
		out[j.Name] = fmt.Sprintf("%s %s %s %s", j.ID, j.ETag, j.Template, b)
	}
	return out
}

// TestFirstRelease has the program of this release start on the data of a cluster of the first one. While any
// member still runs that, the upgraded node says which one to upgrade first. Afterwards the cluster has
// all that was stored, its tasks are the same processes, and an old client still works. An old node
// that joins then is left out.
func TestFirstRelease(t *testing.T) {
	parallelLong(t)
	first := releasetest.V01.Binary(t)
	var upgraded atomic.Bool
	ctx, lab := startLab(t, 3, lab.Config{BinaryOf: func(string) string {
		if upgraded.Load() {
			return ""
		}
		return first
	}})
	n1, n2, n3 := lab.Nodes()[0], lab.Nodes()[1], lab.Nodes()[2]
	web, done := sleeper("web", 6), sleeper("done", 2)
	web.FailoverAfter = api.Duration(time.Minute)
	web.Labels = map[string]string{"team": "a"}
	done.Type, done.Command = api.BatchJob, []string{"true"}
	submit(ctx, t, n3, web)
	submit(ctx, t, n3, done)
	settle(ctx, t, lab, "web", 6, 20*time.Second)
	eventually(ctx, t, "the batch job is complete", 20*time.Second, jobIs(n3, "done", api.JobComplete))
	specs := specifications(ctx, t, n3)
	tasks, procs := identities(ctx, t, lab)

	upgraded.Store(true)
	must(t, lab.Terminate(ctx, n1))
	if restartsSoon(ctx, lab, n1) {
		t.Error("a node acts beside members of the first release")
	}
	refused, err := lab.Orch(ctx, "scale", "--api", n1.APIAddr(), "web=7")
	must(t, err)
	if want := "runs orch 0.1.0 (a3dea1c): upgrade it to 0.2.0 (3bdc99b) first"; refused.Code == 0 ||
		!strings.Contains(refused.Stderr, want) {
		t.Errorf("orch scale: got %+v, want %q", refused, want)
	}
	must(t, lab.Terminate(ctx, n2))
	must(t, lab.Terminate(ctx, n3))
	bringBack(ctx, t, lab, n2, n3)
	settle(ctx, t, lab, "web", 6, 20*time.Second)
	if got := specifications(ctx, t, n1); !maps.Equal(got, specs) {
		t.Errorf("after the upgrade there are the jobs %v, want %v", got, specs)
	}
	tasksAfter, procsAfter := identities(ctx, t, lab)
	if !maps.Equal(tasksAfter, tasks) || !maps.Equal(procsAfter, procs) {
		t.Errorf("after the upgrade there are the tasks %v and processes %v, want %v and %v", tasksAfter, procsAfter, tasks, procs)
	}
	olderClient(ctx, t, first, n1)

	upgraded.Store(false)
	must(t, lab.Terminate(ctx, n3))
	if restartsSoon(ctx, lab, n3) {
		t.Error("a node of the first release acts in a cluster of this one")
	}
	eventually(ctx, t, "the others say that the old node has to be upgraded", 20*time.Second, func(ctx context.Context) error {
		c, err := n1.Service().Cluster(ctx)
		if err == nil && !strings.Contains(fmt.Sprint(c.Alarms), "node n3 at "+n3.GossipAddr()+" runs orch 0.1.0 (a3dea1c)") {
			err = fmt.Errorf("there are %v", c.Alarms)
		}
		return err
	})
	upgraded.Store(true)
	must(t, lab.Terminate(ctx, n2))
	must(t, lab.Restart(ctx, n2)) // it gets ready, since n1 acts
	_, err = n2.Service().Scale(ctx, "web", 7, api.WriteOptions{})
	must(t, err)
}

// restartsSoon starts the agent of a node, and reports whether it is ready within five seconds.
func restartsSoon(ctx context.Context, lab *lab.Lab, n *lab.Node) bool {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	return lab.Restart(ctx, n) == nil
}

// startOld starts three nodes of an earlier release. The function that it returns upgrades a node, in
// their order, and checks that the node has these jobs then.
func startOld(t *testing.T, release string) (context.Context, *lab.Lab, func(*lab.Node, map[string]string)) {
	t.Helper()
	var upgraded atomic.Int32 // how many nodes are, from n1 on
	ctx, l := startLab(t, 3, lab.Config{BinaryOf: func(node string) string {
		if node <= fmt.Sprintf("n%d", upgraded.Load()) {
			return ""
		}
		return release
	}})
	return ctx, l, func(n *lab.Node, jobs map[string]string) {
		t.Helper()
		must(t, l.Terminate(ctx, n))
		upgraded.Add(1)
		bringBack(ctx, t, l, n)
		if got := specifications(ctx, t, n); !maps.Equal(got, jobs) {
			t.Errorf("after its upgrade %s has the jobs %v, want %v", n.Name, got, jobs)
		}
	}
}

// jobIs returns a function that fails unless a node sees a job in that state.
func jobIs(n *lab.Node, job string, state api.JobState) func(context.Context) error {
	return func(ctx context.Context) error {
		j, err := n.Service().Job(ctx, job)
		if err == nil && j.Status.State != state {
			err = fmt.Errorf("%s is %s, want %s", job, j.Status.State, state)
		}
		return err
	}
}

// olderClient has the command line of the first release update a job with a field that this
// release does not know. The job keeps the field. It stays pending, and is removed again.
func olderClient(ctx context.Context, t *testing.T, first string, n *lab.Node) {
	t.Helper()
	db := api.NewJob()
	db.Name, db.Image, db.Ports = "db", "redis", []api.Port{{Target: 6379, Published: 6379, HostIP: "127.0.0.1"}}
	submit(ctx, t, n, db)
	cmd := exec.CommandContext(ctx, first, "update", "db", "-e", "X=1", "--detach")
	cmd.Env = append(os.Environ(), "ORCH_API="+n.APIAddr())
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("orch update of the first release: %v\n%s", err, out)
	}
	got, err := n.Service().Job(ctx, "db")
	must(t, err)
	if got.Env["X"] != "1" || got.Ports[0].HostIP != "127.0.0.1" {
		t.Errorf("after an update by the first release the job has env %v and ports %+v, want X=1 and the address kept", got.Env, got.Ports)
	}
	remove(ctx, t, n, "db")
}

// TestUpgrade upgrades a cluster of an earlier release, one node after the other.
// All that its nodes have stored is there afterwards, the tasks are the same processes, and nodes of
// both releases share the work meanwhile.
func TestUpgrade(t *testing.T) {
	t.Parallel() // its subtests take turns
	for _, release := range releasetest.Since(releasetest.V02) {
		t.Run(release.Version, func(t *testing.T) {
			parallelLong(t)
			upgradeFrom(t, release)
		})
	}
}

// upgradeFrom is TestUpgrade for one release.
func upgradeFrom(t *testing.T, release releasetest.Release) {
	binary := release.Binary(t)
	ctx, lab, upgrade := startOld(t, binary)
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
	if release.Format >= api.FormatFive {
		place(ctx, t, lab, old, formatFiveJob("five"), 20*time.Second)
	}
	if release.Format >= api.FormatSix {
		place(ctx, t, lab, old, formatSixJob("six"), 20*time.Second)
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
	checkMixedCluster(ctx, t, lab, release, first, old)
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
	if release == releasetest.V04 {
		olderClientKeepsGuards(ctx, t, lab, old, binary)
		keepsOlderOut(ctx, t, lab, binary)
	}
}

// checkMixedCluster checks what the changelog says about a cluster in which only one node has been upgraded from a release.
func checkMixedCluster(ctx context.Context, t *testing.T, lab *lab.Lab, release releasetest.Release, upgraded, old *lab.Node) {
	t.Helper()
	if release.Format < api.FormatThree {
		onlyUpgraded(ctx, t, lab, upgraded)
	}
	if release.Format < api.FormatFour {
		refusesWhatNeedsAll(ctx, t, lab, upgraded)
		return
	}

	eventually(ctx, t, "the old node knows its alerts", 40*time.Second, func(ctx context.Context) error {
		_, err := old.Service().(api.Alerter).Alerts(ctx)
		return err
	})
	types := typist(ctx, t, lab, upgraded)
	if release.Format == api.FormatFour {
		says(t, "a guard", types(4, guardedWiki...).Stderr, "cannot have access rules")
		status, err := lab.Orch(ctx, "status", "--api", old.APIAddr())
		must(t, err)
		says(t, "the status of an old node", status.Stderr, "n1 runs a newer version of orch")
		says(t, "the switch", types(4, "network", "isolate", "--yes").Stderr, "node n3 runs an older version of orch")
		return
	}

	urgent := formatSixJob("urgent")
	if release.Format == api.FormatFive {
		urgent = formatFiveJob("urgent")

		// The old nodes would ignore a job of format 6.
		for _, option := range []string{"--apart db", "--autoscale max=2,cpu=0.5", "--type batch --max-attempts 2"} {
			args := strings.Fields("run --driver process --name six " + option + " -- true")
			says(t, option, types(4, args...).Stderr, "runs an older version of orch")
		}
	}

	// A job of the release's format that is submitted to the upgraded node also runs on the old nodes.
	urgent.Constraints = []string{"node.hostname==" + old.Name}
	place(ctx, t, lab, upgraded, urgent, 20*time.Second)
	remove(ctx, t, old, "urgent")
	eventually(ctx, t, "urgent is gone", 20*time.Second, func(ctx context.Context) error { return lab.CheckGone(ctx, "urgent") })
}

// formatFiveJob returns a job with fields that were released with format 5.
func formatFiveJob(name string) api.Job {
	j := sleeper(name, 2)
	j.Priority = 10
	j.Update.Canary = 1
	return j
}

// formatSixJob returns a job with fields that were released with format 6.
func formatSixJob(name string) api.Job {
	j := sleeper(name, 2)
	j.Apart = name
	j.Autoscale = api.Autoscale{Max: 3, CPU: 500}
	return j
}

// TestDowngrade returns a cluster to the latest release node by node, after an automatic move has left its record.
func TestDowngrade(t *testing.T) {
	parallel(t)
	release := releasetest.Latest.Binary(t)
	var downgraded sync.Map
	ctx, l := startLab(t, 3, lab.Config{BinaryOf: func(node string) string {
		if _, is := downgraded.Load(node); is {
			return release
		}
		return ""
	}})
	first := l.Nodes()[0]

	// The large task needs a whole node, so a replica has to make room there.
	web := formatSixJob("web")
	web.Update.Monitor = new(api.Duration(time.Second))
	place(ctx, t, l, first, web, 20*time.Second)
	occupied := slices.Collect(maps.Keys(on(ctx, t, first, "web")))[0]
	node, err := first.Service().Node(ctx, string(occupied))
	must(t, err)
	large := sleeper("large", 1)
	large.Resources.CPUs = node.Capacity.CPUs
	large.Constraints = []string{"node.hostname==" + node.Name}
	place(ctx, t, l, first, large, 90*time.Second)
	settle(ctx, t, l, "web", 2, 20*time.Second)

	specs := specifications(ctx, t, first)
	tasks, procs := identities(ctx, t, l)
	for _, n := range l.Nodes() {
		must(t, l.Terminate(ctx, n))
		downgraded.Store(n.Name, true)
		bringBack(ctx, t, l, n)
		if got := specifications(ctx, t, n); !maps.Equal(got, specs) {
			t.Errorf("after its downgrade %s has the jobs %v, want %v", n.Name, got, specs)
		}
	}

	settle(ctx, t, l, "web", 2, 20*time.Second)
	tasksAfter, procsAfter := identities(ctx, t, l)
	if !maps.Equal(tasksAfter, tasks) || !maps.Equal(procsAfter, procs) {
		t.Errorf("after the downgrade there are the tasks %v and processes %v, want %v and %v", tasksAfter, procsAfter, tasks, procs)
	}
}

// onlyUpgraded submits a job with something that nodes of the second release do not know. They leave it
// alone, whoever is asked.
func onlyUpgraded(ctx context.Context, t *testing.T, lab *lab.Lab, upgraded *lab.Node) {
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

// refusesWhatNeedsAll asks the only upgraded node for what needs the fourth release on all members.
func refusesWhatNeedsAll(ctx context.Context, t *testing.T, lab *lab.Lab, upgraded *lab.Node) {
	t.Helper()
	site := api.NewJob()
	site.Name, site.Image, site.Domains = "site", "site:1", []api.Domain{{Name: "site.lan"}}
	if _, err := upgraded.Service().Submit(ctx, site, api.WriteOptions{}); api.CodeOf(err) != api.NewerRelease ||
		!regexp.MustCompile(`node n[23] runs an older version of orch`).MatchString(err.Error()) {
		t.Errorf("a job with a domain gets %v, want an error that names a node of the earlier release", err)
	}
	says(t, "a rebalance", typist(ctx, t, lab, upgraded)(4, "rebalance").Stderr, "orch on n2, n3 is too old")
}
