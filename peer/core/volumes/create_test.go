package volumes_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/runtime"
)

// A volume binds a task to its node once a task has used it. One that was made for a task that never ran is
// given up.
func TestOnlyUsedVolumesBind(t *testing.T) {
	for _, tt := range []struct {
		name  string
		ran   bool
		binds bool
	}{{"its first task cannot start", false, false}, {"its first task has run", true, true}} {
		v := nodetest.NewVolumeNode(t)
		v.Award(1)
		v.MakeVolumes(1)
		report := func(r action.Report) {
			r.Key = v.Key
			v.ReportByStart(r, v.Now)
			v.Take(v.Table.Outbox()...)
		}
		if tt.ran {
			report(action.Report{Epoch: 1, State: api.Running,
				Container: &runtime.Container{ID: "x", State: runtime.Running, StartedAt: v.Now}})
		}
		report(action.Report{Epoch: 1, State: api.Failed, Failed: true, Reason: "its port is taken"})
		v.Now = v.Now.Add(10 * time.Second) // the node sits out for a while
		if refusal := v.Award(2); refusal != nil {
			t.Fatal(refusal)
		}
		v.MakeVolumes(2)
		v.Take(onOtherEngine(1 << 50)) // so that the list is not empty
		if !tt.ran {
			report(action.Report{Epoch: 2, State: api.Failed, Failed: true, Reason: "its port is taken"})
		}
		copies, err := status.Volumes(v.World(v.Now), "data")
		if got := len(copies) == 2; err != nil || got != tt.binds {
			t.Errorf("%s: the copies are %+v, %v; want one on this node: %v", tt.name, copies, err, tt.binds)
		}
	}
}

func onOtherEngine(major uint64) gossip.Record {
	return gossip.Record{Key: "v/data/engineOfB", Value: []byte(`{"node":"b","name":"b","made":7}`),
		Stamp: gossip.Stamp{Major: major, Minor: 1, Writer: "b.b2"}}
}

func TestAVolumeIsMadeOnce(t *testing.T) {
	v := nodetest.NewVolumeNode(t)
	if refusal := v.Award(1); refusal != nil {
		t.Fatal(refusal)
	}
	if made := v.MakeVolumes(1); len(made) != 1 || made[0].Source != "data" {
		t.Fatalf("the first attempt makes %+v, want data", made)
	}
	if again := v.MakeVolumes(1); len(again) != 0 {
		t.Errorf("then it makes %+v", again)
	}
	if got := v.Volumes.ExpectedVolumes("db", []int{0}); !slices.Equal(got, []string{"data"}) {
		t.Errorf("the engine must have %q, want data", got)
	}
	if _, refusal := v.Award(2, "data"), v.Award(3, "data"); refusal == nil ||
		refusal.Code != bidding.CodeDataLost || !strings.Contains(refusal.Reason, "orch move db.0 a") {
		t.Errorf("without its volume, the node refuses with %+v, want %s and what to do", refusal, bidding.CodeDataLost)
	}
}

// withdraw returns the records with which the node gives up volumes that it has made.
func withdraw(v *nodetest.VolumeNode, made []volumes.CreatedVolume) []gossip.Record {
	v.T.Helper()
	recs, err := record.EncodeVolumes(v.Volumes.WithdrawVolumes(v.Key, made), v.Now)
	testkit.Must(v.T, err)
	return recs
}

// Of two nodes that make a volume at the same time, the one that was later gives up its own.
func TestTheOlderVolumeIsUsed(t *testing.T) {
	for name, tt := range map[string]struct {
		major     uint64
		elsewhere bool
	}{"the other is older": {1, true}, "the other is newer": {1 << 50, false}} {
		v := nodetest.NewVolumeNode(t)
		v.Award(1)
		made := v.MakeVolumes(1)
		v.Take(onOtherEngine(tt.major))
		if _, err := v.Volumes.VolumesToCreate(v.Key, 1, v.Now); errors.As(err, new(action.ElsewhereError)) != tt.elsewhere {
			t.Errorf("%s: the attempt is stopped because of %v", name, err)
		}
		if got := withdraw(v, made); (len(got) == 1) != tt.elsewhere {
			t.Errorf("%s: it withdraws %v", name, got)
		}
		copies, err := status.Volumes(v.World(v.Now), "data")
		if err != nil || len(copies) != 2 || !copies[0].Used || copies[1].Used || (copies[0].Engine == nodetest.OwnEngine) == tt.elsewhere {
			t.Errorf("%s: the copies are %+v, %v", name, copies, err)
		}
	}
}

// A node that gives up a volume also gives up those that it has made beside it. Otherwise no node would
// have all volumes of the task.
func TestVolumesAreWithdrawnTogether(t *testing.T) {
	v := nodetest.NewVolumeNode(t)
	spec := v.Table.Job("db").Spec
	spec.Volumes = append(spec.Volumes, api.Volume{Type: "volume", Source: "own-{{.Task.Slot}}", Target: "/own"})
	r := nodetest.Put(t, v.Core, v.Replica, change.Replace(spec, api.WriteOptions{}), v.Now)
	v.JobRecord = r
	v.Award(1)
	made := v.MakeVolumes(1)
	v.Take(onOtherEngine(1))
	v.Take(withdraw(v, made)...)
	if copies, err := status.Volumes(v.World(v.Now), ""); len(made) != 2 || len(copies) != 1 || copies[0].Engine != "engineOfB" {
		t.Errorf("of %d volumes that the node has made, these are left: %+v, %v; want only that of the other node", len(made), copies, err)
	}
}

// An agent that has restarted cannot know that no task has written to a volume, so the contents are set aside.
func TestVolumeOfAFailedStartIsDeletedOnlyByTheAgentThatMadeIt(t *testing.T) {
	started := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for after, setAside := range map[time.Duration]bool{time.Minute: false, -time.Minute: true} {
		var others []members.Member
		c, table, _ := nodetest.NewCoreOf(t, nodetest.ID("n1"), started, &others)
		c.SetEngine("engineofn1")
		spec := api.NewJob()
		spec.Name, spec.Driver, spec.Volumes = "db", "fake", []api.Volume{{Type: "volume", Source: "data", Target: "/data"}}
		v := &nodetest.VolumeNode{Core: c, T: t, Replica: table, Now: started.Add(after)}
		v.JobRecord = nodetest.Create(t, c, table, spec.Spec(), started)
		v.Key = v.Table.Job("db").Slot(0)
		v.Award(1)
		v.MakeVolumes(1)
		v.ReportByStart(action.Report{Key: v.Key, Epoch: 1, State: api.Failed}, started.Add(time.Hour))
		c.Table.Apply(started, table.Load(started, c.Table.Outbox()...).Changed, nil)
		if got := c.Volumes.OwnRecord("data"); got == nil || !got.Removed || got.RemovalUnrequested != setAside {
			t.Errorf("a volume made %s after the agent started has the record %+v, want it removed, and its contents set aside: %t", after, got, setAside)
		}
	}
}

// createVolume carries out the flow that creates the volume "data" on the node.
func createVolume(v *nodetest.VolumeNode) (err error) {
	f := v.Volumes.CreateVolume("fake", v.Table.Job("db").Spec.Volumes[0], "", func(fault error) { err = fault })
	for e := f.Resume(nil, v.Now); e != nil; e = f.Resume(nil, v.Now) {
		switch e := e.(type) {
		case *effect.MakeVolume:
			e.Made = runtime.Volume{Made: e.Incarnation}
		case *effect.Store:
			v.Take(e.Records...)
		}
	}
	return err
}

// A volume that somebody has created stays, also if no task ever comes to run with it.
func TestCreateVolume(t *testing.T) {
	v := nodetest.NewVolumeNode(t)
	if err := createVolume(v); err != nil {
		t.Fatal(err)
	}
	if refused := v.Award(1); refused != nil {
		t.Fatalf("the node with the volume refuses the task: %v", refused)
	}
	v.ReportByStart(action.Report{Key: v.Key, Epoch: 1, State: api.Failed, Reason: "its port is taken"}, v.Now)
	v.Take(v.Table.Outbox()...)
	if all, err := status.Volumes(v.World(v.Now), "data"); err != nil || len(all) != 1 || !all[0].Used {
		t.Errorf("after a task that did not start, the volume is %+v, %v", all, err)
	}
	if err := createVolume(v); err != nil {
		t.Errorf("creating it again: %v", err)
	}
}

func TestCreateVolumeElsewhere(t *testing.T) {
	v := nodetest.NewVolumeNode(t)
	other := record.VolumeKey{Name: "data", Engine: "engineOfB"}
	v.Take(gossip.Record{Key: other.TableKey(), Value: []byte(`{"node":"b","name":"b","driver":"local"}`), Stamp: gossip.Stamp{Major: 5, Minor: 1, Writer: "b"}, Time: v.Now.UnixMilli()})
	if err := createVolume(v); !errors.As(err, new(action.ElsewhereError)) {
		t.Errorf("with a volume of that name on another node: %v", err)
	}
}
