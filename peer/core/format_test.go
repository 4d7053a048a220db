package core_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// mounting returns job web, whose tasks write to a directory of their node.
func mounting() api.Job {
	spec := api.NewJob()
	spec.Name, spec.Driver, spec.Image = "web", "fake", "pg"
	spec.Volumes = []api.Volume{{Type: "bind", Source: "/srv", Target: "/data"}}
	return spec
}

func formatOf(t *testing.T, r gossip.Record) int {
	t.Helper()
	var v struct{ Format int }
	if err := json.Unmarshal(r.Value, &v); err != nil {
		t.Fatal(err)
	}
	return v.Format
}

func TestRecordsSayTheFormatThatTheyNeed(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	c, table, r := aCore(t, now, new([]members.Member))
	plain := mounting()
	ends := plain
	ends.Restart.Policy = "no" // earlier nodes would start its tasks again for ever
	for i, step := range []struct {
		spec api.Job
		want int
	}{
		{ends, 3},
		{plain, 3}, // tasks of the version before it may still run
		{func() api.Job { j := plain; j.Image = "pg:2"; return j }(), 2},
	} {
		if got := formatOf(t, r); i == 0 && got != 2 {
			t.Fatalf("a job that asks for nothing new has format %d, want 2", got)
		}
		next, err := write(c, change.Replace(step.spec, api.WriteOptions{}), now)
		if err != nil || next == nil {
			t.Fatalf("step %d: replace the job: %v, %v", i, next, err)
		}
		c.Apply(now, table.Load(now, *next).Changed, nil)
		if got := formatOf(t, *next); got != step.want {
			t.Errorf("step %d: format %d, want %d", i, got, step.want)
		}
	}
}

// An older client sends a job back without fields that it does not know. They stay, unless they do
// not fit what the client has changed: then it gets an error, and nothing is lost.
func TestWhatAnOlderClientDoesNotKnowStays(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	c, table, _ := aCore(t, now, new([]members.Member))
	spec := mounting()
	spec.Driver, spec.Volumes, spec.User, spec.Tmpfs = "docker", nil, "www", []string{"/data"}
	put := func(spec api.Job, o api.WriteOptions) (*gossip.Record, error) {
		r, err := write(c, change.Replace(spec.Spec(), o), now)
		if err == nil && r != nil {
			c.Apply(now, table.Load(now, *r).Changed, nil)
		}
		return r, err
	}
	if _, err := put(spec, api.WriteOptions{}); err != nil {
		t.Fatal(err)
	}
	spec.User, spec.Tmpfs, spec.Image = "", nil, "pg:2"
	r, err := put(spec, api.WriteOptions{Older: true})
	if err != nil || r == nil {
		t.Fatalf("another image: %v, %v", r, err)
	}
	if !strings.Contains(string(r.Value), `"user":"www","tmpfs":["/data"]`) {
		t.Errorf("stored is %s, want the user and the tmpfs", r.Value)
	}
	spec.Volumes = mounting().Volumes
	if _, err := put(spec, api.WriteOptions{Older: true}); api.CodeOf(err) != api.Invalid ||
		!strings.Contains(err.Error(), "tmpfs/0: /data is") {
		t.Errorf("a volume on the tmpfs: %v, want an error about it", err)
	}
}

// A node of the second release is not asked for bids for a job that it would run wrongly, and does
// not coordinate it. Users are told to upgrade that node.
func TestOnlyNodesThatReadAJobServeIt(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	old := ""
	for i := 0; old == ""; i++ { // find an id that ranks above node a
		id := api.NodeID(fmt.Sprintf("b%d", i))
		alive := func(id api.NodeID) *world.Node { return &world.Node{ID: id, Alive: true, State: world.StateReady} }
		if world.Ranks("web", api.FormatOne, map[api.NodeID]*world.Node{"a": alive("a"), id: alive(id)})[0] == id {
			old = string(id)
		}
	}
	for _, tt := range []struct {
		name  string
		reads string
		asked bool
	}{{"of the second release", "2", false}, {"of this release", "3", true}} {
		t.Run(tt.name, func(t *testing.T) {
			tags := map[string]string{"s": world.StateReady, "d": "fake", "v": "0.1.0",
				"c": "8000/8192", "f": "8000/8192", "a": "host-mounts", "synced": "yes", "r": tt.reads}
			others := []members.Member{{ID: "a", Boot: "b1", Status: members.Alive},
				{ID: old, Boot: "b2", Status: members.Alive, Tags: tags}}
			c, table, _ := aCore(t, now, &others)
			spec := api.NewJob()
			spec.Name, spec.Driver, spec.Restart.Policy = "web", "fake", "no"
			next := put(t, c, table, change.Replace(spec, api.WriteOptions{}), now)
			now := now.Add(time.Minute) // by now no node counts as new
			var acts []string
			for range 3 {
				now = now.Add(time.Second)
				for _, a := range turn(c, now) {
					acts = append(acts, a.String())
				}
			}
			if got := strings.Contains(strings.Join(acts, "\n"), "place web[0]"); got == tt.asked {
				t.Errorf("node a places the slot: %v, want %v (its actions are %q)", got, !tt.asked, acts)
			}
			lot, ok := c.BeginAuction(action.Auction{Job: "web", Incarnation: int64(next.Stamp.Major), Slots: []int{0}}, now)
			if !ok {
				t.Fatal("node a does not begin an auction")
			}
			why := ""
			for _, n := range lot.NotAsked {
				if n.Node == api.NodeID(old) {
					why = n.Reason
				}
			}
			if want := "runs orch 0.1.0, which does not know what this job asks for: upgrade it"; (why == want) == tt.asked {
				t.Errorf("the other node is not asked, because it %q; want it asked: %v", why, tt.asked)
			}
		})
	}
}
