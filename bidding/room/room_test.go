package room_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/bidding/room"
)

func newJob(cpus api.CPUs) *room.Job {
	return &room.Job{
		Needs:   api.Resources{CPUs: cpus, Memory: 1},
		Spread:  bidding.Spread{Apart: true, Nodes: map[api.NodeID]int{}, Zones: map[string]int{}},
		ZoneOf:  func(*room.Node) string { return "" },
		Accepts: func(*room.Node) bool { return true },
	}
}

// The first node is full of the tasks, and the others have the free CPUs.
func TestPlan(t *testing.T) {
	type cpus = []api.CPUs
	for name, tt := range map[string]struct {
		need        api.CPUs
		tasks, free cpus
		change      func(room.Cluster, *room.Job) // gets the job of the first task
		want        []string
	}{
		"the fewest moves":       {need: 5, tasks: cpus{1, 1, 3, 2}, free: cpus{4, 3}, want: []string{"3>n2", "2>n1"}},
		"the largest task stays": {need: 4, tasks: cpus{5, 2, 2}, free: cpus{2, 2}, want: []string{"2>n1", "2>n2"}},
		"the first choice is undone": {need: 4, tasks: cpus{2, 2}, free: cpus{2, 3}, want: []string{"2>n2", "2>n1"},
			change: func(c room.Cluster, _ *room.Job) { c[0].Tasks[1].Job.Count(c[2], 1) }},
		"four moves":           {need: 4, tasks: cpus{1, 1, 1, 1}, free: cpus{3, 3}, want: []string{"1>n1", "1>n1", "1>n1", "1>n2"}},
		"five moves":           {need: 5, tasks: cpus{1, 1, 1, 1, 1}, free: cpus{3, 3}},
		"only one task fits":   {need: 4, tasks: cpus{2, 2}, free: cpus{3, 1}},
		"the memory is in use": {need: 2, tasks: cpus{2}, free: cpus{2}, change: func(c room.Cluster, _ *room.Job) { c[1].Unreserved = 9 }},
		"a replica is there":   {need: 2, tasks: cpus{2}, free: cpus{2}, change: func(c room.Cluster, j *room.Job) { j.Count(c[1], 1) }},
		"a replica is in the zone": {need: 2, tasks: cpus{2}, free: cpus{2, 0}, change: func(c room.Cluster, j *room.Job) {
			j.ZoneOf = func(n *room.Node) string { return map[api.NodeID]string{"n1": "b", "n2": "b"}[n.ID] }
			j.Count(c[2], 1)
		}},
	} {
		var c room.Cluster
		for i, free := range append(cpus{0}, tt.free...) {
			c = append(c, &room.Node{ID: api.NodeID(fmt.Sprint("n", i)), Free: api.Resources{CPUs: free, Memory: 9}})
		}
		for _, size := range tt.tasks {
			job := newJob(size)
			job.Count(c[0], 1)
			c[0].Tasks = append(c[0].Tasks, room.Task{Job: job})
		}
		if tt.change != nil {
			tt.change(c, c[0].Tasks[0].Job)
		}

		// The second plan shows that the first has changed nothing.
		for range 2 {
			node, moves := c.Plan(newJob(tt.need), c[:1], room.MaxMoves)
			var got []string
			for _, move := range moves {
				got = append(got, fmt.Sprintf("%d>%s", move.Task.Job.Needs.CPUs, move.To.ID))
			}
			if !slices.Equal(got, tt.want) || (node == nil) != (tt.want == nil) {
				t.Errorf("%s: got %q off node %v, want %q", name, got, node, tt.want)
			}
		}
	}
}
