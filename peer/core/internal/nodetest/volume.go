package nodetest

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// VolumeNode is a node with a job whose task mounts the volume "data", which nobody has made yet.
type VolumeNode struct {
	Node
	JobRecord gossip.Record  // the job, as awards bring it
	Key       record.SlotKey // the slot of its task
}

// OwnEngine is the id of the engine of the node that [NewVolumeNode] returns.
const OwnEngine = "engineOfA"

// NewVolumeNode returns node a with the job db. Node b, the other member, is of the second release.
func NewVolumeNode(t *testing.T) *VolumeNode {
	t.Helper()
	v := &VolumeNode{T: t, Now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)}
	others := []members.Member{{ID: "a", Boot: "b1", Status: members.Alive},
		{ID: "b", Boot: "b2", Status: members.Alive, Tags: map[string]string{"n": "b", "s": world.StateReady, "synced": "yes", "r": "2"}}}
	v.Core, v.Replica, _ = NewCore(t, v.Now, &others)
	v.SetEngine(OwnEngine)
	spec := api.NewJob()
	spec.Name = "db"
	spec.Driver = "fake"
	spec.Volumes = []api.Volume{{Type: "volume", Source: "data", Target: "/data"}}
	v.JobRecord = Create(t, v.Core, v.Replica, spec, v.Now)
	v.Key = v.Table.Job("db").Slot(0)
	return v
}

// Award gives the slot to the node, whose engine has lost some volumes, and returns the refusal.
func (v *VolumeNode) Award(epoch uint64, lost ...string) *api.Refusal {
	aw := bidding.Award{Wire: wire.MaxVersion, Boot: "b2", Seq: epoch, Slots: []bidding.AwardSlot{{Epoch: epoch}}}
	recs, refusals := v.Bidder.Accept("b", aw, v.JobRecord, lost, v.Now)
	v.Take(recs...)
	return refusals[0]
}

// MakeVolumes makes the volumes that an attempt needs.
func (v *VolumeNode) MakeVolumes(epoch uint64) []volumes.CreatedVolume {
	v.T.Helper()
	todo, err := v.Volumes.VolumesToCreate(v.Key, epoch, v.Now)
	testkit.Must(v.T, err)
	var made []volumes.CreatedVolume
	for _, m := range todo {
		made = append(made, volumes.CreatedVolume{ToMake: m, Made: m.Incarnation})
	}
	recs, err := record.EncodeVolumes(v.Volumes.RecordVolumes(made), v.Now)
	testkit.Must(v.T, err)
	v.Take(recs...)
	return made
}
