package index_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
)

func indexWithJobs(names ...string) *index.Index {
	x := newIndex(testkit.Quiet())
	for _, name := range names {
		x.SetJob(name, nodetest.Job(name, 1))
	}
	return x
}

func TestCursor(t *testing.T) {
	x := indexWithJobs("c", "a", "b")
	var cursor index.Cursor
	check := func(step string, x *index.Index, want string) {
		t.Helper()
		if got := fmt.Sprint(cursor.Next(x, nodetest.Now)); got != want {
			t.Errorf("%s: got %s, want %s", step, got, want)
		}
	}
	check("new reader", x, "[a b c] true")
	check("no change", x, "[] false")

	snapshot := *x
	x.Drop(record.JobKey("c"))
	x.Touch("a")
	check("unchanged snapshot", &snapshot, "[] false")
	check("changes", x, "[a c] false")
	check("back to the snapshot", &snapshot, "[a c] false")
	cursor.Keep("b")
	check("kept job", x, "[a b c] false")

	for range 10000 {
		x.Touch("a")
	}
	check("overtaken reader", x, "[a b] true")
	check("another index", indexWithJobs("d"), "[d] true")
}

func TestRecordsChangeTheirJobs(t *testing.T) {
	x := indexWithJobs("other", "vpn")
	web := nodetest.Job("web", 1)
	web.Spec.NetworkMode = "job:vpn"
	web.Spec.Secrets = []api.SecretFile{{Secret: "password"}}
	web.Spec.Volumes = []api.Volume{{Source: "data", Target: "/data"}}
	x.SetJob("web", web)

	var cursor index.Cursor
	cursor.Next(x, nodetest.Now)
	for _, key := range []string{
		web.Slot(0).TableKey(),
		web.Slot(0).PinKey().TableKey(),
		record.VolumeKey{Name: "data", Engine: "engine01"}.TableKey(),
		record.RunsKind.Prefix + "web",
		record.SecretKind.Prefix + "password",
		record.JobKey("vpn"),
	} {
		x.Drop(key)
		got, _ := cursor.Next(x, nodetest.Now)
		if want := []string{"vpn", "web"}; !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", key, got, want)
		}
	}
}

func TestSidecarIsKeptWithItsNetworkOwner(t *testing.T) {
	x := indexWithJobs("other", "vpn")
	web := nodetest.Job("web", 1)
	web.Spec.NetworkMode = "job:vpn"
	x.SetJob("web", web)

	var cursor index.Cursor
	cursor.Next(x, nodetest.Now)
	want := []string{"vpn", "web"}
	for _, kept := range want {
		cursor.Keep(kept)
		if got, _ := cursor.Next(x, nodetest.Now); !slices.Equal(got, want) {
			t.Errorf("after keeping %s: got %q, want %q", kept, got, want)
		}
	}
}

// The names are prefixes of each other, which is the hard case for a radix tree.
func TestAuditVisitsEachJobOncePerRound(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := rapid.SliceOfNDistinct(rapid.StringMatching(`[abc]{1,5}`), 1, 50, rapid.ID).Draw(t, "names")
		slices.Sort(want)
		x := indexWithJobs(want...)

		var cursor index.Cursor
		now := nodetest.Now
		cursor.Next(x, now)
		for round := range 2 {
			var got []string
			for range 10 {
				now = now.Add(time.Second)
				names, _ := cursor.Next(x, now)
				got = append(got, names...)
			}
			if !slices.Equal(got, want) {
				t.Fatalf("round %d: got %q, want %q", round, got, want)
			}
		}
	})
}

func TestSnapshotKeepsItsLists(t *testing.T) {
	web := nodetest.Job("web", 2)
	web.Spec.Labels = map[string]string{api.LabelProject: "shop"}
	stamp := gossip.Stamp{Major: 1, Mid: "n", Minor: 1, Writer: "n.boot"}
	task := &record.Assignment{Key: web.Slot(0), State: api.Running, Hash: web.Hash, Stamp: stamp}
	x := indexWithJobs()
	x.SetJob("web", web)
	x.Apply(nodetest.Encode(t, (*record.Assignment).Record, task), nodetest.Now)

	clear(x.Owned)
	snapshot := *x
	x.SetJob("web", nodetest.Job("web", 1))
	x.Drop(task.Key.TableKey())

	for want, view := range map[string]*index.Index{"1 1 [web] [web]": &snapshot, "0 0 [] []": x} {
		inProject := view.Find(index.ByProject, "shop")
		got := fmt.Sprint(view.CountWith(index.SeveralTasks), len(inProject), view.JobsOn("n"), slices.Collect(view.UnfinishedJobs()))
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
