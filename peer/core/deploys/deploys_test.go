package deploys

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

const writer = record.Writer("w")

// A node has a table with the project shop.
type node struct {
	t *testing.T
	*world.World
}

func newNode(t *testing.T) node {
	now := time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC)
	return node{t, &world.World{Now: now, Index: index.New("n", now, time.LoadLocation, testkit.Quiet())}}
}

func (n node) apply(recs ...gossip.Record) {
	for _, r := range recs {
		testkit.Must(n.t, r.Check())
		n.Index.Apply(r, n.Now)
	}
}

func (n node) edit(change func(*Edit)) []gossip.Record {
	e := Of(n.World, "shop").Edit(writer)
	change(e)
	recs, err := e.Records()
	testkit.Must(n.t, err)
	n.apply(recs...)
	return recs
}

func (n node) lock(deploy string, action api.LockAction, want bool) []gossip.Record {
	n.t.Helper()
	got := false
	recs := n.edit(func(e *Edit) { got = e.Lock(api.LockRequest{Deploy: deploy, Action: action}).Granted })
	if got != want {
		n.t.Errorf("%s by %s is granted: got %t, want %t", action, deploy, got, want)
	}
	return recs
}

// deploy deploys jobs that have the given variable, and returns the records of the release.
func (n node) deploy(outcome api.DeployOutcome, value string, jobs ...string) (recs []gossip.Record) {
	n.lock("d", api.LockTake, true)
	begin := api.ReleaseBegin{Deploy: "d"}
	for _, name := range jobs {
		begin.Services = append(begin.Services, api.DeployedService{Name: name, Job: name})
	}
	n.edit(func(e *Edit) {
		_, err := e.Begin(begin)
		testkit.Must(n.t, err)
	})
	for _, name := range jobs {
		old := n.Index.Job(name)
		j := &record.Job{Spec: api.NewJob(), Stamp: writer.FirstStamp(record.NextIncarnation(1, old))}
		j.Spec.Name, j.Spec.Env["V"], j.Spec.Labels[api.LabelProject] = name, value, "shop"
		r, err := j.Record(n.Now)
		testkit.Must(n.t, err)
		n.apply(r)
		recs = append(recs, n.edit(func(e *Edit) { e.RecordJobWrite(old, *n.Index.Job(name).PublicSpec()) })...)
	}
	recs = append(recs, n.edit(func(e *Edit) { e.End(api.ReleaseEnd{Deploy: "d", Outcome: outcome}) })...)
	n.lock("d", api.LockGiveUp, false)
	return recs
}

func (n node) wantWhole(want ...int) {
	n.t.Helper()
	var got []int
	for _, r := range Of(n.World, "shop").List() {
		if len(r.Missing) == 0 {
			got = append(got, r.Number)
		}
	}
	if !slices.Equal(got, want) {
		n.t.Errorf("got the whole releases %v, want %v", got, want)
	}
}

func TestLockHasOneHolder(t *testing.T) {
	n := newNode(t)
	n.lock("A", api.LockTake, true)
	for range 3 {
		n.Now = n.Now.Add(api.ProjectLockTime / 2)
		n.lock("A", api.LockRenew, true)
	}
	n.lock("B", api.LockTake, false)
}

func TestLockNeedsNoCommonClock(t *testing.T) {
	for _, off := range []time.Duration{-time.Hour, time.Hour} {
		a, b := newNode(t), newNode(t)
		b.Now = b.Now.Add(off)
		b.apply(a.lock("A", api.LockTake, true)...)
		b.lock("B", api.LockGiveUp, false)
		b.lock("B", api.LockTake, false)
		b.Now = b.Now.Add(api.ProjectLockTime)
		a.apply(b.lock("B", api.LockTake, true)...)
		a.apply(b.lock("B", api.LockGiveUp, false)...)
		a.lock("A", api.LockRenew, false) // B has deployed meanwhile
		if _, err := Of(a.World, "shop").Edit(writer).Begin(api.ReleaseBegin{Deploy: "A"}); api.CodeOf(err) != api.Stale {
			t.Errorf("Begin without the lock: got %v, want a Stale error", err)
		}
	}
}

func TestLastGoodReleaseOutlastsFailures(t *testing.T) {
	n := newNode(t)
	n.deploy(api.DeploySucceeded, "first", "db", "web")
	n.deploy(api.DeploySucceeded, "good", "web")
	for i := range 11 {
		n.deploy(api.DeployFailed, fmt.Sprint(i), "web")
	}
	n.wantWhole(13, 12, 11, 10, 9, 8, 7, 6, 5, 2)
	specs := 0
	for _, j := range n.Index.ReleasedJobs {
		if !j.Removed {
			specs++
		}
	}
	if specs != 11 {
		t.Errorf("got %d specifications, want one of db and ten of web", specs)
	}
}

func TestFailedRollbacksKeepTheirTarget(t *testing.T) {
	n := newNode(t)
	for i := range api.ProjectReleasesKept {
		n.deploy(api.DeploySucceeded, fmt.Sprint(i), "web")
	}
	n.lock("d", api.LockTake, true)
	for range 2 {
		n.edit(func(e *Edit) {
			_, err := e.Begin(api.ReleaseBegin{Deploy: "d", BackTo: 1})
			testkit.Must(t, err)
		})
		n.edit(func(e *Edit) { e.End(api.ReleaseEnd{Deploy: "d", Outcome: api.DeployFailed}) })
	}
	n.wantWhole(12, 11, 10, 9, 8, 7, 6, 5, 4, 1)
}

func TestReleaseLargerThanARecord(t *testing.T) {
	n := newNode(t)
	n.deploy(api.DeploySucceeded, strings.Repeat("x", gossip.MaxValue/3), "a", "b", "c")
	n.wantWhole(1)
}

func TestReleaseThatArrivesBeforeItsJobsStays(t *testing.T) {
	n := newNode(t)
	n.apply(newNode(t).deploy(api.DeploySucceeded, "1", "web")...)
	n.edit(func(e *Edit) { e.Maintain(true) })
	n.Now = n.Now.Add(2 * emptyGrace)
	n.edit(func(e *Edit) { e.Maintain(false) })
	n.wantWhole(1)
	n.edit(func(e *Edit) { e.Maintain(true) })
	n.wantWhole()
}

func TestChangesNameFiles(t *testing.T) {
	version := func(v string) api.Job {
		j := api.NewJob()
		j.Image, j.Labels[api.LabelBuild] = "app:"+v, v
		j.Secrets = []api.SecretFile{{Secret: "conf", Path: "/etc/nginx.conf", Version: v}}
		j.Volumes = []api.Volume{{Type: "image", Source: api.FilesImage + v, Target: "/html"}}
		return j
	}
	if got, want := changedFields(version("1"), version("2")), []string{"image", "/etc/nginx.conf", "/html"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// FuzzRecords checks that no record keeps a project from being deployed.
func FuzzRecords(f *testing.F) {
	f.Add(`{"number":1,"outcome":"succeeded","services":[{"job":"web","spec":"x"},{}]}`, `{"spec":{"name":"web"}}`, `{"deploy":"x"}`)
	f.Add(`{"services":[{"job":"web","spec":"x"}]}`, `{"format":99}`, `null`)
	f.Fuzz(func(t *testing.T, release, job, lock string) {
		n := newNode(t)
		for key, value := range map[string]string{"r/shop/x": release, "rj/shop/x": job, "rl/shop": lock} {
			n.Index.Apply(gossip.Record{Key: key, Value: []byte(value), Stamp: writer.FirstStamp(1)}, time.Time{})
		}
		n.deploy(api.DeploySucceeded, "1", "web")
		if Of(n.World, "shop").lastSuccessful() == nil {
			t.Error("got no good release")
		}
	})
}
