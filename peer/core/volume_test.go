package core_test

import (
	"errors"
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
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// vault is a node with a job whose task mounts the volume "data", which nobody has made yet.
type vault struct {
	*core.Core
	table *gossip.Table
	job   gossip.Record
	slot  record.SlotKey
	now   time.Time
}

const ownEngine = "engineOfA"

func newVault(t *testing.T) *vault {
	t.Helper()
	v := &vault{now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)}
	others := []members.Member{{ID: "a", Boot: "b1", Status: members.Alive},
		{ID: "b", Boot: "b2", Status: members.Alive, Tags: map[string]string{"n": "b", "s": world.StateReady, "synced": "yes", "r": "2"}}}
	v.Core, v.table, _ = aCore(t, v.now, &others)
	v.SetEngine(ownEngine)
	spec := api.NewJob()
	spec.Name, spec.Driver, spec.Volumes = "db", "fake", []api.Volume{{Type: "volume", Source: "data", Target: "/data"}}
	v.job = create(t, v.Core, v.table, spec, v.now)
	v.slot = v.Job("db").Slot(0)
	return v
}

// take puts records into the table of the node.
func (v *vault) take(recs ...gossip.Record) {
	v.Apply(v.now, v.table.Load(v.now, recs...).Changed, nil)
}

// award gives the slot to the node, whose engine has lost some volumes, and returns the refusal.
func (v *vault) award(epoch uint64, lost ...string) *api.Refusal {
	aw := bidding.Award{Wire: wire.MaxVersion, Boot: "b2", Seq: epoch, Slots: []bidding.AwardSlot{{Epoch: epoch}}}
	recs, refusals := v.Accept("b", aw, v.job, lost, v.now)
	v.take(recs...)
	return refusals[0]
}

// make makes the volumes that an attempt needs.
func (v *vault) make(t *testing.T, epoch uint64) []core.Made {
	t.Helper()
	todo, err := v.VolumesToMake(v.slot, epoch, v.now)
	if err != nil {
		t.Fatal(err)
	}
	var made []core.Made
	for _, m := range todo {
		made = append(made, core.Made{ToMake: m, Volume: runtime.Volume{Made: m.Incarnation}})
	}
	recs, err := v.RecordVolumes(made, v.now)
	if err != nil {
		t.Fatal(err)
	}
	v.take(recs...)
	return made
}

// A volume binds a task to its node once a task has used it. One that was made for a task that never ran is
// given up.
func TestOnlyUsedVolumesBind(t *testing.T) {
	for _, tt := range []struct {
		name  string
		ran   bool
		binds bool
	}{{"its first task cannot start", false, false}, {"its first task has run", true, true}} {
		v := newVault(t)
		v.award(1)
		v.make(t, 1)
		report := func(r action.Report) {
			r.Key = v.slot
			v.Report(r, v.now)
			v.take(v.Outbox()...)
		}
		if tt.ran {
			report(action.Report{Epoch: 1, State: api.Running,
				Container: &runtime.Container{ID: "x", State: runtime.Running, StartedAt: v.now}})
		}
		report(action.Report{Epoch: 1, State: api.Failed, Failed: true, Reason: "its port is taken"})
		v.award(2)
		v.make(t, 2)
		v.take(onOtherEngine(1 << 50)) // so that the list is not empty
		if !tt.ran {
			report(action.Report{Epoch: 2, State: api.Failed, Failed: true, Reason: "its port is taken"})
		}
		copies, err := status.Volumes(v.World(v.now), "data")
		if got := len(copies) == 2; err != nil || got != tt.binds {
			t.Errorf("%s: the copies are %+v, %v; want one on this node: %v", tt.name, copies, err, tt.binds)
		}
	}
}

// A job keeps its volume if the node that removed that did not know the job. A job that was created after the
// removal starts without the old data.
func TestAJobWinsOverARemoval(t *testing.T) {
	for _, tt := range []struct {
		name   string
		anew   bool // the job is removed, and created again after the volume
		volume bool // the volume stays
	}{{"the removal did not know the job", false, true}, {"the job is newer than the removal", true, false}} {
		v := newVault(t)
		v.award(1)
		v.make(t, 1)
		v.Report(action.Report{Key: v.slot, Epoch: 1, State: api.Running,
			Container: &runtime.Container{ID: "x", State: runtime.Running, StartedAt: v.now}}, v.now)
		v.take(v.Outbox()...)
		gone, _ := v.table.Get("v/data/" + ownEngine)
		gone.Stamp.Mid, gone.Stamp.Writer, gone.Removed = "removed", "b.b2", true
		spec := v.Job("db").Spec
		if tt.anew {
			r, err := write(v.Core, change.Remove("db", api.WriteOptions{}), v.now)
			if err != nil {
				t.Fatal(err)
			}
			v.take(*r, gone)
			create(t, v.Core, v.table, spec, v.now)
		}
		v.take(gone)
		discards := 0
		for range 3 {
			v.now = v.now.Add(10 * time.Second)
			for _, a := range turn(v.Core, v.now) {
				if _, ok := a.(action.Discard); ok {
					discards++
				}
			}
			v.take(v.Outbox()...)
		}
		if copies, err := status.Volumes(v.World(v.now), "data"); (len(copies) == 1) != tt.volume || (discards == 0) != tt.volume {
			t.Errorf("%s: the node deletes the volume %d times, and lists %+v, %v; want it to stay: %v",
				tt.name, discards, copies, err, tt.volume)
		}
	}
}

func onOtherEngine(major uint64) gossip.Record {
	return gossip.Record{Key: "v/data/engineOfB", Value: []byte(`{"node":"b","name":"b","made":7}`),
		Stamp: gossip.Stamp{Major: major, Minor: 1, Writer: "b.b2"}}
}

func TestAVolumeIsMadeOnce(t *testing.T) {
	v := newVault(t)
	if refusal := v.award(1); refusal != nil {
		t.Fatal(refusal)
	}
	if made := v.make(t, 1); len(made) != 1 || made[0].Source != "data" {
		t.Fatalf("the first attempt makes %+v, want data", made)
	}
	if again := v.make(t, 1); len(again) != 0 {
		t.Errorf("then it makes %+v", again)
	}
	if got := v.VolumesHere("db", []int{0}); !slices.Equal(got, []string{"data"}) {
		t.Errorf("the engine must have %q, want data", got)
	}
	if _, refusal := v.award(2, "data"), v.award(3, "data"); refusal == nil ||
		refusal.Code != bidding.CodeDataLost || !strings.Contains(refusal.Reason, "orch move db.0 a") {
		t.Errorf("without its volume, the node refuses with %+v, want %s and what to do", refusal, bidding.CodeDataLost)
	}
}

// Of two nodes that make a volume at the same time, the one that was later gives up its own.
func TestTheOlderVolumeIsUsed(t *testing.T) {
	for name, tt := range map[string]struct {
		major     uint64
		elsewhere bool
	}{"the other is older": {1, true}, "the other is newer": {1 << 50, false}} {
		v := newVault(t)
		v.award(1)
		made := v.make(t, 1)
		v.take(onOtherEngine(tt.major))
		if _, err := v.VolumesToMake(v.slot, 1, v.now); errors.As(err, new(action.ElsewhereError)) != tt.elsewhere {
			t.Errorf("%s: the attempt is stopped because of %v", name, err)
		}
		if got := v.Withdraw(v.slot, made, v.now); (len(got) == 1) != tt.elsewhere {
			t.Errorf("%s: it withdraws %v", name, got)
		}
		copies, err := status.Volumes(v.World(v.now), "data")
		if err != nil || len(copies) != 2 || !copies[0].Used || copies[1].Used || (copies[0].Engine == ownEngine) == tt.elsewhere {
			t.Errorf("%s: the copies are %+v, %v", name, copies, err)
		}
	}
}

// A node that gives up a volume also gives up those that it has made beside it. Otherwise no node would
// have all volumes of the task.
func TestVolumesAreWithdrawnTogether(t *testing.T) {
	v := newVault(t)
	spec := v.Job("db").Spec
	spec.Volumes = append(spec.Volumes, api.Volume{Type: "volume", Source: "own-{{.Task.Slot}}", Target: "/own"})
	r := put(t, v.Core, v.table, change.Replace(spec, api.WriteOptions{}), v.now)
	v.job = r
	v.award(1)
	made := v.make(t, 1)
	v.take(onOtherEngine(1))
	v.take(v.Withdraw(v.slot, made, v.now)...)
	if copies, err := status.Volumes(v.World(v.now), ""); len(made) != 2 || len(copies) != 1 || copies[0].Engine != "engineOfB" {
		t.Errorf("of %d volumes that the node has made, these are left: %+v, %v; want only that of the other node", len(made), copies, err)
	}
}

// A user can have tasks use the volume of another node. If that has none, it makes an empty one.
func TestVolumesMove(t *testing.T) {
	const other = "12D3KooWGXg32yrRxeESAyTxra3m9UgfqwbCn8ue9r2tieto12wW"
	v := newVault(t)
	v.take(gossip.Record{Key: record.MemberKey(other), Value: []byte(`{"name":"n2","engine":"engineOfB"}`),
		Stamp: gossip.Stamp{Major: 1, Minor: 1, Writer: "b.b2"}})
	v.award(1)
	v.make(t, 1)
	recs, err := v.Volumes().Move(v.slot, api.Node{ID: other, Name: "n2"}, v.now)
	if err != nil {
		t.Fatal(err)
	}
	v.take(recs...)
	if copies, _ := status.Volumes(v.World(v.now), "data"); len(copies) != 2 ||
		copies[0].NodeName != "n2" || !copies[0].Used || copies[1].Reason != "tasks use the copy on n2" {
		t.Errorf("after the move, the copies are %+v, want that of n2 first", copies)
	}
	if refusal := v.award(2); refusal == nil || refusal.Code != bidding.CodeDataElsewhere {
		t.Errorf("after the move, the old node refuses with %+v, want %s", refusal, bidding.CodeDataElsewhere)
	}
}

// A task that has left a node does not find its old data there by chance.
func TestOldCopiesAreNamed(t *testing.T) {
	const second = "12D3KooWGXg32yrRxeESAyTxra3m9UgfqwbCn8ue9r2tieto12wW"
	for name, tt := range map[string]struct {
		volume    api.Volume
		says, fix string
	}{
		"a volume": {api.Volume{Type: "volume", Source: "data", Target: "/data"},
			"a has an old copy of its volume data, last used 112 days ago (2026-01-01)", "orch volume rm data --node a"},
		"a directory": {api.Volume{Type: "bind", Source: "/srv", Target: "/data"},
			"a has an old copy of its data (/srv), last used 112 days ago (2026-01-01)", "first move /srv on a to another place"},
	} {
		v := newVault(t)
		spec := v.Job("db").Spec
		spec.Volumes = []api.Volume{tt.volume}
		r, err := write(v.Core, change.Replace(spec, api.WriteOptions{}), v.now)
		if err != nil {
			t.Fatal(err)
		}
		if r != nil {
			v.take(*r)
			v.job = *r
		}
		v.take(gossip.Record{Key: record.MemberKey(second), Value: []byte(`{"name":"n2","engine":"engineOfB"}`),
			Stamp: gossip.Stamp{Major: 1, Minor: 1, Writer: "b.b2"}})
		v.award(1)
		v.make(t, 1)
		if tt.volume.Type == "bind" {
			home, err := v.Keep(v.slot, 1, []string{"/srv"}, nil, v.now)
			if err != nil {
				t.Fatal(err)
			}
			v.take(home)
		}
		v.Report(action.Report{Key: v.slot, Epoch: 1, State: api.Running,
			Container: &runtime.Container{ID: "x", State: runtime.Running, StartedAt: v.now}}, v.now)
		v.take(v.Outbox()...)
		move := func(to api.Node) error {
			recs, err := v.Volumes().Move(v.slot, to, v.now)
			v.take(recs...)
			return err
		}
		if err := move(api.Node{ID: second, Name: "n2"}); err != nil {
			t.Fatal(err)
		}
		v.now = v.now.Add(112 * 24 * time.Hour)
		if err := move(api.Node{}); err == nil || !strings.Contains(err.Error(), tt.says) ||
			!strings.Contains(err.(*api.Error).Hint, tt.fix) {
			t.Errorf("%s: moving the task to any node, while its own is lost: %+v, want %q and %q", name, err, tt.says, tt.fix)
		}
	}
}

func TestRemovedVolumesAreDeleted(t *testing.T) {
	v := newVault(t)
	v.award(1)
	v.make(t, 1)
	if _, err := v.Volumes().RemoveVolume("data", "", v.now); api.CodeOf(err) != api.VolumeInUse {
		t.Errorf("removing a volume of a job: %v, want %s", err, api.VolumeInUse)
	}
	put(t, v.Core, v.table, change.Remove("db", api.WriteOptions{}), v.now)
	recs, err := v.Volumes().RemoveVolume("data", "", v.now)
	if err != nil {
		t.Fatal(err)
	}
	v.take(recs...)
	discards := func() (out []action.Discard) {
		v.now = v.now.Add(10 * time.Second)
		for _, a := range turn(v.Core, v.now) {
			if d, ok := a.(action.Discard); ok {
				out = append(out, d)
			}
		}
		return out
	}
	first, again := discards(), discards()
	if len(first) != 1 || first[0].Volume.Name != "data" || len(again) != 1 {
		t.Fatalf("the node deletes %v, and while a container has the volume, %v", first, again)
	}
	if left := v.Volumes().Undeleted(); len(left) != 1 || left[0] != again[0] {
		t.Errorf("before the node leaves, it has to delete %v, want %v", left, again)
	}
	if v.Discarded(again[0], v.now); len(discards()) != 0 || len(v.Volumes().Undeleted()) != 0 {
		t.Error("the node deletes a volume again that is gone")
	}
	if _, err := status.Volumes(v.World(v.now), "data"); api.CodeOf(err) != api.VolumeNotFound {
		t.Errorf("the removed volume is listed: %v", err)
	}
}
