package core_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// placed returns the node here, which knows the job web with that placement, and the live node there
// in rack r2.
func placed(t *testing.T, now time.Time, ch func(*api.Job)) (*core.Core, gossip.Record) {
	t.Helper()
	tags := map[string]string{members.TagName: "vps2", "s": world.StateReady, "d": "fake",
		"r": "2", "c": "8000/8192", "f": "8000/8192", "a": "host-mounts", "synced": "yes"}
	own := map[string]string{members.TagName: "a", "s": world.StateReady, "d": "fake", "c": "8000/8192", "a": "host-mounts"}
	c, table, _ := nodetest.NewCoreOf(t, nodetest.Here, now,
		&[]members.Member{{ID: string(nodetest.Here), Boot: "b1", Status: members.Alive, Tags: own},
			{ID: string(nodetest.There), Boot: "b2", Status: members.Alive, Tags: tags}})
	member := gossip.Record{Key: record.MemberKey(nodetest.There), Value: []byte(`{"name":"vps2","labels":{"rack":"r2"}}`),
		Stamp: gossip.Stamp{Major: 1, Minor: 1, Writer: "w"}, Time: now.UnixMilli()}
	spec := api.NewJob()
	spec.Name, spec.Driver, spec.Replicas = "web", "fake", 2
	ch(&spec)
	next, err := nodetest.NextRecord(c, change.Replace(spec, api.WriteOptions{}), now)
	if err != nil {
		t.Fatal(err)
	}
	c.Table.Apply(now, table.Load(now, member, *next).Changed, nil)
	return c, *next
}

// A node that does not meet a constraint is not asked for bids. If it is asked or awarded a slot all
// the same, since its labels changed a moment ago, it refuses.
func TestConstraintsDecideWhoIsAsked(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	c, r := placed(t, now, func(j *api.Job) { j.Constraints = []string{"node.labels.rack==r1"} })
	lot, ok := c.Auctioneer.BeginAuction(action.Auction{Job: "web", Incarnation: int64(r.Stamp.Major), Slots: []int{0}}, now)
	if !ok {
		t.Fatal("no auction begins")
	}
	const why = "does not meet the constraint node.labels.rack==r1 (has rack=r2)"
	if !slices.ContainsFunc(lot.NotAsked, func(n api.NotAsked) bool { return n.Node == nodetest.There && n.Reason == why }) {
		t.Errorf("not asked are %+v, want one since it %s", lot.NotAsked, why)
	}
	const own = "does not meet the constraint node.labels.rack==r1 (has no label rack)"
	lot.Call.Wire = wire.MaxVersion
	if bid := c.Bidder.Bid(nodetest.Here, lot.Call, core.LocalFacts{HasImage: true}, now); bid.Refusal == nil || bid.Refusal.Reason != own {
		t.Errorf("the node bids %v, refusal %+v; want %q", bid.Scores, bid.Refusal, own)
	}
	_, refusals := c.Bidder.Accept(nodetest.There,
		bidding.Award{Wire: wire.MaxVersion, Boot: "b2", Seq: 1, Slots: []bidding.AwardSlot{{Epoch: 1}}}, r, nil, now)
	if refusals[0] == nil || refusals[0].Reason != own {
		t.Errorf("the answer to the award is %+v, want %q", refusals[0], own)
	}
}

// One award can bring several slots. The node accepts as many as it may have.
func TestAcceptKeepsToTheMaximum(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	c, r := placed(t, now, func(j *api.Job) { j.MaxPerNode = 1 })
	accepted, refusals := c.Bidder.Accept(nodetest.There,
		bidding.Award{Wire: wire.MaxVersion, Boot: "b2", Seq: 1, Slots: []bidding.AwardSlot{{Epoch: 1}, {Slot: 1, Epoch: 1}}}, r, nil, now)
	if len(accepted) != 1 || refusals[1] == nil || refusals[1].Code != bidding.CodeMaxPerNode {
		t.Errorf("%d slots are accepted, refusals %+v; want one of each", len(accepted), refusals)
	}
}

func TestCallCountsCopiesByLabel(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	c, r := placed(t, now, func(j *api.Job) { j.SpreadOver = "rack" })
	slot := gossip.Record{Key: c.Table.Job("web").Slot(1).TableKey(), Value: []byte(`{"state":"running"}`),
		Stamp: gossip.Stamp{Major: 1, Mid: string(nodetest.There), Minor: 1, Writer: string(nodetest.There) + ".b2"}, Time: now.UnixMilli()}
	c.Table.Apply(now, []gossip.Record{slot}, nil)
	lot, _ := c.Auctioneer.BeginAuction(action.Auction{Job: "web", Incarnation: int64(r.Stamp.Major), Slots: []int{0}}, now)
	if got := lot.Call.Zones; len(got) != 2 || got["r2"] != 1 || got[""] != 0 {
		t.Errorf("copies by rack are %v, want one in r2 and none on nodes without a rack", got)
	}
	for _, n := range lot.Candidates {
		if want := map[bool]string{true: "r2"}[n.ID == nodetest.There]; n.Zone != want {
			t.Errorf("node %s is in rack %q, want %q", n.ID, n.Zone, want)
		}
	}
}

// A task stays on the node that has its data, whatever the constraints of the job say. That node also
// takes it again, and users are told why.
func TestDataWinsOverConstraints(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	c, _ := placed(t, now, func(j *api.Job) {
		j.Image, j.Constraints = "pg", []string{"node.labels.rack==r2"}
		j.Volumes = []api.Volume{{Type: "bind", Source: "/srv", Target: "/data"}}
	})
	j := c.Table.Job("web")
	home, err := c.Keep(j.Slot(0), 1, []string{"/srv"}, nil, now)
	if err != nil {
		t.Fatal(err)
	}
	slot := gossip.Record{Key: j.Slot(0).TableKey(), Value: []byte(`{"state":"running","template_hash":"` + j.Hash + `"}`),
		Stamp: gossip.Stamp{Major: 1, Mid: string(nodetest.Here), Minor: 1, Writer: string(nodetest.Here) + ".b1"}, Time: now.UnixMilli()}
	c.Table.Apply(now, []gossip.Record{home, slot}, nil)
	w := c.World(now)
	if status.ShouldReplace(w, j, j.Slot(0)) {
		t.Error("the task should leave its data")
	}
	const want = "cannot move because a has the task's data (/srv), although a does not meet the constraint node.labels.rack==r2 (has no label rack)"
	if got := status.Task(w, j, j.Slot(0)).Stays; !strings.HasPrefix(got, want) {
		t.Errorf("users are told %q, want %q", got, want)
	}
	lot, _ := c.Auctioneer.BeginAuction(action.Auction{Job: "web", Incarnation: j.Incarnation(), Slots: []int{0}, Move: true}, now)
	if len(lot.Candidates) != 1 || lot.Candidates[0].ID != nodetest.Here {
		t.Fatalf("asked are %+v, want only a", lot.Candidates)
	}
	lot.Call.Wire = wire.MaxVersion
	if bid := c.Bidder.Bid(nodetest.Here, lot.Call, core.LocalFacts{HasImage: true}, now); bid.Refusal != nil {
		t.Errorf("a refuses: %+v", bid.Refusal)
	}
}

// Slots that no node took are tried again at once when the labels of a node change, or when the job
// asks for other nodes.
func TestPendingTasksFollowLabels(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for name, change := range map[string]func(t *testing.T, c *core.Core) *gossip.Record{
		"nothing changes": func(*testing.T, *core.Core) *gossip.Record { return nil },
		"a label": func(t *testing.T, c *core.Core) *gossip.Record {
			rack := "r1"
			m, _, err := c.Membership.Amend(core.Label(api.LabelChange{"rack": &rack}), now)
			if err != nil {
				t.Fatal(err)
			}
			r, err := m.Record(now)
			if err != nil {
				t.Fatal(err)
			}
			return &r
		},
		"the job": func(t *testing.T, c *core.Core) *gossip.Record {
			spec := c.Table.Job("web").Spec
			spec.Constraints = nil
			r, err := nodetest.NextRecord(c, change.Replace(spec, api.WriteOptions{}), now)
			if err != nil {
				t.Fatal(err)
			}
			return r
		},
	} {
		now := now
		c, r := placed(t, now, func(j *api.Job) { j.Constraints = []string{"node.labels.rack==r1"} })
		of := action.Auction{Job: "web", Incarnation: int64(r.Stamp.Major), Slots: []int{0, 1}}
		auctions := func() (n int) {
			now = now.Add(time.Second)
			for _, a := range nodetest.Tick(c, now) {
				if _, ok := a.(action.Auction); ok {
					n++
				}
			}
			return n
		}
		for range 5 { // by now the node does not count as new
			auctions()
		}
		for range 9 { // the pause grows to minutes
			lot, _ := c.Auctioneer.BeginAuction(of, now)
			c.Auctioneer.EndAuction(of, lot.ID, bidding.Result{Unplaced: []bidding.UnplacedSlot{{Slot: 0}, {Slot: 1}}}, now)
		}
		if n := auctions(); n != 0 {
			t.Fatalf("%s: %d auctions during the pause", name, n)
		}
		next := change(t, c)
		if next != nil {
			c.Table.Apply(now, []gossip.Record{*next}, nil)
		}
		if got, want := auctions() > 0, next != nil; got != want {
			t.Errorf("%s: the slots are auctioned again: %v, want %v", name, got, want)
		}
	}
}

// A node that finds out that an image does not exist for its platform takes no tasks with it for an
// hour. Other nodes can take the task at once, since it has not failed.
func TestImageForOtherPlatforms(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	c, r := placed(t, now, func(j *api.Job) { j.Image = "web:arm" })
	j := c.Table.Job("web")
	k := j.Slot(0)
	if accepted, refusals := c.Bidder.Accept(nodetest.There,
		bidding.Award{Wire: wire.MaxVersion, Boot: "b2", Seq: 1, Slots: []bidding.AwardSlot{{Epoch: 1}}}, r, nil, now); len(accepted) != 1 {
		t.Fatalf("the node does not accept the slot: %+v", refusals[0])
	}
	c.Report(action.Report{Key: k, Epoch: 1, State: api.Failed, Failed: true, NoPlatform: true, Reason: "x"}, now)
	if a := c.Table.Slot(k); a.State != api.Failed || a.Failures != 0 {
		t.Errorf("the task is %s after %d failures, want failed and none", a.State, a.Failures)
	}
	lot, _ := c.Auctioneer.BeginAuction(action.Auction{Job: "web", Incarnation: j.Incarnation(), Slots: []int{0}}, now)
	lot.Call.Wire = wire.MaxVersion
	bid := func(after time.Duration) string {
		if refusal := c.Bidder.Bid(nodetest.Here, lot.Call, core.LocalFacts{}, now.Add(after)).Refusal; refusal != nil {
			return refusal.Code + ": " + refusal.Reason
		}
		return ""
	}
	const why = "no_platform: image web:arm does not exist for linux/amd64"
	if got := bid(time.Hour - 1); got != why {
		t.Errorf("within an hour it answers %q, want %q", got, why)
	}
	if got := bid(time.Hour); got != "" {
		t.Errorf("after an hour it refuses: %q", got)
	}
	old := runtime.Labels{Job: "web", Incarnation: j.Incarnation(), Slot: 1, Epoch: 1, Node: nodetest.Here, TemplateHash: "old"}
	c.Machine.SetContainers([]action.Container{{Driver: "fake",
		ID: "x", State: runtime.Running, Labels: old}}, nil, now)
	f := c.Prefetcher.Prepare(bidding.Award{Slots: []bidding.AwardSlot{{Slot: 1, Epoch: 2, StopFirst: true}}}, r, now.Add(time.Hour))
	if f == nil {
		t.Fatal("the node does not pull the image before it stops the old copy")
	}
	if e, ok := f.Resume(nil, now.Add(time.Hour)).(effect.Fetch); !ok || e.Spec.Image != "web:arm" {
		t.Errorf("it begins with %+v, want to fetch web:arm", e)
	}
	f.Resume(fmt.Errorf("pull: %w", runtime.ErrNoPlatform), now.Add(time.Hour))
	if got := bid(time.Hour); got != why {
		t.Errorf("after it could not pull the image for an update it answers %q, want %q", got, why)
	}
}
