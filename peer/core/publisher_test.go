package core_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// gossiping returns a cluster without tasks whose first node has gossiped its tags a minute ago.
func gossiping(t *testing.T, nodes int) *nodetest.Fleet {
	t.Helper()
	f := nodetest.NewFleet(t, nodes, 0, 0)
	look(f)
	if f.Publisher.TagsToGossip(f.Now) == nil {
		t.Fatal("got no first tags")
	}
	f.Now = f.Now.Add(time.Minute)
	return f
}

// runTask puts a job with one task of that many CPUs into the table, and the record that it runs on the node with the index owner.
func runTask(t *testing.T, f *nodetest.Fleet, name string, cpus api.CPUs, owner int) *record.Assignment {
	t.Helper()
	spec := api.NewJob()
	spec.Name, spec.Driver, spec.Resources.CPUs = name, "fake", cpus
	nodetest.Create(t, f.Core, f.Replica, spec, f.Now)
	j, id := f.Table.Job(name), f.Nodes[owner].ID
	a := &record.Assignment{State: api.Running, Hash: j.Hash, Key: j.Slot(0), Stamp: gossip.Stamp{Major: 1, Mid: id, Minor: 1, Writer: id + ".b1"}}
	nodetest.Learn(t, f.Core, f.Replica, a, f.Now)
	return a
}

// holdTasks gives the node containers of which the table knows nothing, as if they were being stopped.
func holdTasks(f *nodetest.Fleet, cpus ...api.CPUs) {
	var all []action.Container
	for i, c := range cpus {
		name := fmt.Sprint("gone-", i)
		all = append(all, action.Container{Driver: "fake",
			ID: name, State: runtime.Running,
			Labels: runtime.Labels{Job: name, Incarnation: 1, Epoch: 1, Resources: api.Resources{CPUs: c}}})
	}
	f.Machine.SetContainers(all, nil, f.Now)
}

// gossipsAfter returns after how many seconds the node gossips its tags, or -1 if it does not within a minute.
func gossipsAfter(f *nodetest.Fleet) int {
	for s := range 60 {
		if f.Publisher.TagsToGossip(f.Now) != nil {
			return s
		}
		f.Now = f.Now.Add(time.Second)
	}
	return -1
}

func TestNodeThatFillsUpGossipsNothing(t *testing.T) {
	f := gossiping(t, 3)
	runTask(t, f, "big", 4*api.Core, 0)
	if got := gossipsAfter(f); got != -1 {
		t.Errorf("it gossips after %d s what the table shows", got)
	}
}

func TestTableCorrectsGossipedFigures(t *testing.T) {
	f := gossiping(t, 3) // the others gossip that they have 1 of 8 CPUs free, and no task
	runTask(t, f, "small", api.Core, 1)
	runTask(t, f, "large", 7*api.Core+api.Core/2, 2)
	for i, want := range map[int]api.CPUs{1: api.Core, 2: api.Core / 2} {
		if n := f.World(f.Now).Node(api.NodeID(f.Nodes[i].ID)); n.Free.CPUs != want || n.Tasks != 1 {
			t.Errorf("node %d has %s CPUs free and %d tasks, want %s and 1", i, n.Free.CPUs, n.Tasks, want)
		}
	}
}

func TestGossipOfTasksThatAreBeingStopped(t *testing.T) {
	for nodes, want := range map[int]int{5: 1, 50: 5, 200: 10} {
		f := gossiping(t, nodes)
		holdTasks(f, api.Core, 10, 10)
		if got := gossipsAfter(f); got != want {
			t.Errorf("one of %d nodes gossips them after %d s, want %d", nodes, got, want)
		}
		for _, step := range []struct {
			what string
			left []api.CPUs
			want int
		}{
			{"a large one has ended", []api.CPUs{10, 10}, 0},
			{"a small one has ended soon afterwards", []api.CPUs{10}, 10},
			{"the last one has ended", nil, 0},
			{"nothing has changed", nil, -1},
		} {
			holdTasks(f, step.left...)
			if gossipsAfter(f) != step.want {
				t.Errorf("%d nodes, %s: want gossip after %d s", nodes, step.what, step.want)
			}
		}
	}
}

func TestOtherTagsAreGossipedAtOnce(t *testing.T) {
	f := gossiping(t, 200)
	f.Machine.SetDriverFault("fake", "it hangs")
	if got := gossipsAfter(f); got != 0 {
		t.Errorf("a driver that fails is gossiped after %d s, want at once", got)
	}
}

func TestGossipOfTheDisk(t *testing.T) {
	const size = 8 << 30
	for name, c := range map[string]struct {
		nodes int
		free  int64
		want  int // in seconds; the fixture's random numbers are 0.5
	}{
		"a write on a single node":   {1, size - 200<<20, 0},
		"a write in a small cluster": {3, size - 200<<20, 20},
		"a write in a large cluster": {30, size - 200<<20, -1},
		"half of the disk":           {30, size / 2, 58},
		"a full disk":                {200, 1 << 20, 0},
	} {
		f := gossiping(t, c.nodes)
		f.Machine.SetDisk(world.Disk{Free: size, Size: size})
		if got := gossipsAfter(f); got != 0 {
			t.Errorf("%s: the first measurement is gossiped after %d s, want at once", name, got)
		}

		f.Now = f.Now.Add(time.Minute)
		f.Machine.SetDisk(world.Disk{Free: c.free, Size: size})
		if got := gossipsAfter(f); got != c.want {
			t.Errorf("%s: got gossip after %d s, want %d", name, got, c.want)
		}
	}
}

// A node's disk changes for an hour, while the node runs a task that the table shows.
func TestBusyDiskIsSeldomGossiped(t *testing.T) {
	for name, c := range map[string]struct {
		usedMiB func(second int64) int64
		want    int
	}{
		"temporary files": {func(second int64) int64 { return second / 20 % 2 * 200 }, 0},
		"a growing log":   {func(second int64) int64 { return second }, 9},
	} {
		f := gossiping(t, 30)
		f.Machine.SetDisk(world.Disk{Free: 8 << 30, Size: 8 << 30})
		gossipsAfter(f)
		runTask(t, f, "writer", api.Core, 0)

		got := 0
		for second := range int64(3600) {
			f.Now = f.Now.Add(time.Second)
			f.Machine.SetDisk(world.Disk{Free: 8<<30 - c.usedMiB(second)<<20, Size: 8 << 30})
			tags := f.Publisher.TagsToGossip(f.Now)
			if tags == nil {
				continue
			}

			got++
			if want := f.Publisher.Tags()[world.TagDisk]; tags[world.TagDisk] != want || tags[world.TagTasks] != "0" {
				t.Fatalf("%s: got the tags %v, want the disk %s and no change of the tasks", name, tags, want)
			}
		}
		if got != c.want {
			t.Errorf("%s: got %d tag changes, want %d", name, got, c.want)
		}
	}
}

// In a large cluster, few nodes have a part in a job. Only these tick for it at once, and get its records directly.
func TestWhoHasAPart(t *testing.T) {
	f := gossiping(t, 40)
	for range 5 { // until no node counts as new
		look(f)
	}
	self := api.NodeID(f.Nodes[0].ID)
	for i := range 100 {
		a := runTask(t, f, fmt.Sprint("new-", i), 10, 1)
		job, slot := []gossip.Record{{Key: record.JobKey(a.Key.Job)}}, []gossip.Record{{Key: a.Key.TableKey()}}
		coordinator := f.World(f.Now).Coordinator(f.Table.Job(a.Key.Job))
		others := func(ids ...api.NodeID) []api.NodeID {
			slices.Sort(ids)
			return slices.DeleteFunc(slices.Compact(ids), func(id api.NodeID) bool { return id == self })
		}
		if got, want := f.UrgentRecipients(job), others(coordinator); !slices.Equal(got, want) {
			t.Errorf("%v await the job, want %v", got, want)
		}
		if got := f.UrgentRecipients(slot); len(got) != 0 {
			t.Errorf("%v await a first attempt, want only the writer of the job, which is this node", got)
		}

		earlier := api.NodeID(f.Nodes[2].ID)
		next := *a
		next.Stamp.Major, next.OldInstance = 2, &record.OldInstance{Node: earlier, Epoch: 1, Hash: a.Hash}
		nodetest.Learn(t, f.Core, f.Replica, &next, f.Now)
		if got, want := f.UrgentRecipients(slot), others(coordinator, earlier); !slices.Equal(got, want) {
			t.Errorf("%v await a second attempt, want %v", got, want)
		}
		if got, want := f.IsUrgent(slot[0]), coordinator == self; got != want {
			t.Errorf("a second attempt elsewhere is urgent: got %t, want %t", got, want)
		}
	}
}
