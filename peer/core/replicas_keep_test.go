package core_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// change has a person change the job of the node.
func (c *copying) change(how func(*api.Job)) {
	c.t.Helper()
	spec := c.Job("db").Spec
	how(&spec)
	r, err := write(c.Core, change.Replace(spec.Spec(), api.WriteOptions{}), c.now)
	if err != nil {
		c.t.Fatal(err)
	}
	c.take(*r)
}

// remarks returns what the list of volumes says of the copy on each node.
func (c *copying) remarks() map[string]string {
	w := c.World(c.now)
	all, _ := status.Volumes(w, "data")
	status.AdviseOnVolumes(w, all)
	out := map[string]string{}
	for _, v := range all {
		out[v.NodeName] = v.Reason
	}
	return out
}

func TestOnlyAPersonLowersCopies(t *testing.T) {
	c := newCopying(t, 2, "3", nil)
	c.pass(time.Minute)
	c.away("n2")
	c.pass(12 * time.Minute)
	c.others[1].Status = c.others[0].Status
	c.pass(5 * time.Minute)
	if got, remark := c.copies(), c.remarks()["n4"]; got != "n2 n3 n4" || !strings.Contains(remark, "orch volume rm data --node n4") {
		t.Errorf("after a node is back, copies on %q, and of the youngest it says %q; want all three, and how to remove it", got, remark)
	}
	c.change(func(j *api.Job) { j.Copies = 1 })
	c.pass(time.Minute)
	if got := c.copies(); got != "n2" {
		t.Errorf("with --copies 1, copies on %q, want n2, which has the longest history", got)
	}
}

func TestNodesOfTheThirdReleaseAreNamed(t *testing.T) {
	c := newCopying(t, 2, "3", nil)
	c.others[2].Tags["k"] = "1"
	c.pass(time.Minute)
	if got := c.remarks(); !strings.Contains(got["n2"], "n2 runs an earlier release") || got["n1"]+got["n3"] != "" {
		t.Errorf("the list of volumes says %q, want that only n2 is to be upgraded", got)
	}
}

func TestHomeWithoutItsVolumeSendsNothing(t *testing.T) {
	c := newCopying(t, 1, "3", nil)
	c.pass(time.Minute)
	c.found.Lost, c.updates = []string{"data"}, 0
	c.pass(5 * time.Minute)
	keeps, loses := strings.Index(c.why(), "orch move db.0 n2 starts it with that copy"),
		strings.Index(c.why(), "orch move db.0 n1 --without-data")
	if c.updates != 0 || keeps < 0 || loses < keeps {
		t.Errorf("%d updates, and it says %q; want none, and both ways out with that of the copy first", c.updates, c.why())
	}
}

func TestMountsKeepAFailoverWaiting(t *testing.T) {
	c := newCopying(t, 1, "3", nil)
	c.found.Mounts = map[string][]string{"data": {"/srv/data/archive"}}
	c.pass(time.Minute)
	if want := "no copy has what is mounted at /srv/data/archive, so no other node takes over by itself"; c.why() != want {
		t.Errorf("it says %q, want %q", c.why(), want)
	}
	if got, want := volumes.MountsLeftOutOf(c.World(c.now), c.Job("db").Slot(0)),
		"leaves out what is mounted at /srv/data/archive, which stays on n1"; got != want {
		t.Errorf("a move says %q, want %q", got, want)
	}
}

// A service whose directory has moved is deployed again without x-orch-copies, on the machine where it began.
func TestEmptiedDirectoryIsNotMounted(t *testing.T) {
	c := newCopying(t, 0, "3", nil)
	r, _ := c.table.Get("v/data/engineofn1")
	r.Stamp.Minor, r.Stamp.Writer = 99, "other"
	r.Value = []byte(`{"node":"` + string(nodeID("n1")) +
		`","chosen":-1,"copy":true,"driver":"local","options":{"type":"none","o":"bind","device":"/srv/photos"}}`)
	c.take(r)
	for source, refused := range map[string]bool{"/srv/photos": true, "/srv/photos/2026": true, "/srv/photos-old": false} {
		j := &record.Job{Spec: api.Job{Volumes: []api.Volume{{Type: "bind", Source: source, Target: "/data"}}}}
		if got := c.World(c.now).WhyDirectoryLeft(j); (got != nil) != refused {
			t.Errorf("%s: got %q, want a refusal: %t", source, got, refused)
		}
	}
}

// The task of a home that is only cut off goes on until its lease is over, whatever becomes of its job and of that member.
func TestMoveToACopyWaitsForTheLease(t *testing.T) {
	for away, waits := range map[time.Duration]bool{time.Minute: true, 11 * time.Minute: false} {
		c := newCopying(t, 0, "3", nil)
		w, j := c.World(c.now), c.Job("db")
		*w.Nodes[nodeID("n1")] = world.Node{ID: nodeID("n1"), Left: true, AbsentSince: c.now.Add(-away)}
		guard := &record.Quorum{Voters: []api.NodeID{nodeID("n1"), nodeID("n2"), nodeID("n3")}, LeaseTime: api.Duration(10 * time.Minute)}
		w.Volumes = func(string) []*record.Volume {
			return []*record.Volume{
				{Key: record.VolumeKey{Name: "data", Engine: "engineofn2"}, Priority: 1, Failover: &record.Failover{}},
				{Key: record.VolumeKey{Name: "data", Engine: "engineofn1"},
					Node: nodeID("n1"), NodeName: "n1", AwaitsDemotion: true, Quorum: guard},
			}
		}
		if got := status.WhyWaits(w, j, j.Slot(0)).String(); strings.Contains(got,
			"starts on n2 once n1 has been away for 10m0s") != waits {
			t.Errorf("after %s it says %q, want that it waits: %t", away, got, waits)
		}
	}
}

func TestPickCopy(t *testing.T) {
	c := newCopying(t, 2, "3", nil)
	c.pass(time.Minute)
	old, fresh := effect.ReplicaState{SnapshotTime: c.now.Add(-time.Hour)}, effect.ReplicaState{SnapshotTime: c.now}
	damaged := effect.ReplicaState{SnapshotTime: c.now, Damaged: true}
	for _, tt := range []struct {
		name     string
		found    map[string]effect.ReplicaState
		to, want string // want is a node, or a part of the hint
	}{
		{"any node gets the newest", map[string]effect.ReplicaState{"n2": old, "n3": fresh}, "", "n3"},
		{"a node without a copy gets the newest", map[string]effect.ReplicaState{"n2": fresh, "n3": old}, "n4", "n2"},
		{"a node with a copy uses its own", map[string]effect.ReplicaState{"n2": old, "n3": fresh}, "n2", "n2"},
		{"a whole copy comes before a damaged one", map[string]effect.ReplicaState{"n2": damaged, "n3": old}, "n2", "n3"},
		{"a silent node may have a whole one", map[string]effect.ReplicaState{"n2": damaged}, "n2", "bring n3 back"},
		{"a damaged copy has to be named", map[string]effect.ReplicaState{"n2": damaged, "n3": {}},
			"n4", "orch move db.0 n2 starts it with what is left"},
		{"a damaged copy that is named", map[string]effect.ReplicaState{"n2": damaged, "n3": damaged}, "n3", "n3"},
		{"none is whole", map[string]effect.ReplicaState{"n2": {}, "n3": {}}, "n2", "--without-data"},
	} {
		w, k, found := c.World(c.now), c.Job("db").Slot(0), map[api.NodeID]effect.ReplicaState{}
		for name, has := range tt.found {
			found[nodeID(name)] = has
		}
		id, err := volumes.PickReplica(w, k, w.ReplicasOf(k), found, nodeID(tt.to))
		var refusal *api.Error
		if errors.As(err, &refusal) && len(tt.want) > 2 && strings.Contains(refusal.Hint, tt.want) {
			continue
		}
		if got := nodeNames[id]; err != nil || got != tt.want {
			t.Errorf("%s: got %q, %v; want %q", tt.name, got, err, tt.want)
		}
	}
}

func TestMoveThatIsWrittenAgainIsOneMove(t *testing.T) {
	c := newCopying(t, 1, "3", nil)
	c.pass(time.Minute)
	c.away("n1")
	k, to := c.Job("db").Slot(0), api.Node{ID: nodeID("n2"), Name: "n2"}
	taken := volumes.Promoted{SnapshotTimes: map[string]time.Time{"data": c.now}, Written: map[string]int{}}
	for _, want := range []int{2, 0} {
		recs, err := c.Volumes().MoveToReplica(k, to, taken, c.now)
		if err != nil || len(recs) != want {
			t.Fatalf("got %d records, %v; want %d", len(recs), err, want)
		}
		c.take(recs...)
	}
}
