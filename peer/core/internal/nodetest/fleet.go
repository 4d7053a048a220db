package nodetest

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// Fleet is a large cluster as one of its nodes sees it, in virtual time.
type Fleet struct {
	Node
	Nodes []members.Member // the first one is the node itself
	Rand  *rand.Rand
}

// NewFleet returns a cluster in which each job has a task that runs, but for the last ones: these want
// more memory than any node has free.
func NewFleet(t testing.TB, nodes, jobs, waiting int) *Fleet {
	t.Helper()
	f := &Fleet{T: t, Now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC), Rand: rand.New(rand.NewPCG(1, 1))}
	ids := make([]api.NodeID, nodes)
	for i := range ids {
		ids[i] = NumberedID(t, i)
	}
	f.Core, f.Replica, _ = NewCoreOf(t, ids[0], f.Now, &f.Nodes)
	for _, id := range ids {
		tags := maps.Clone(f.Publisher.Tags())
		tags["synced"] = "yes"
		tags["f"] = "1000/1000"
		tags["s"] = world.StateReady
		f.Nodes = append(f.Nodes,
			members.Member{ID: string(id), Boot: "b1", Status: members.Alive, Started: f.Now.UnixMilli(), Since: f.Now, Tags: tags})
	}
	f.Now = f.Now.Add(time.Hour)
	f.BeforeTick(f.Now)
	var held []action.Container
	for i := range jobs {
		spec := api.NewJob()
		spec.Name, spec.Driver = fmt.Sprintf("job-%d", i), "fake"
		if i >= jobs-waiting {
			spec.Resources.Memory = 9 << 30
		}
		Create(t, f.Core, f.Replica, spec, f.Now)
		if i >= jobs-waiting {
			continue
		}
		j, owner := f.Table.Job(spec.Name), ids[i%nodes]
		a := record.Assignment{
			State: api.Running, Hash: j.Hash, ContainerID: spec.Name, AcceptedAt: f.Now, StartedAt: f.Now,
			Key: j.Slot(0), Stamp: gossip.Stamp{Major: 1, Mid: string(owner), Minor: 3, Writer: string(owner) + ".b1"},
		}
		Learn(t, f.Core, f.Replica, &a, f.Now)
		if owner == ids[0] {
			held = append(held, action.Container{
				Driver: "fake", ID: spec.Name, State: runtime.Running, StartedAt: f.Now,
				Labels: runtime.Labels{Job: spec.Name, Incarnation: j.Incarnation(), Epoch: 1,
					Node: owner, Boot: "b1", TemplateHash: j.Hash, Resources: spec.Resources},
			})
		}
	}
	f.Machine.SetContainers(held, nil, f.Now)
	return f
}
