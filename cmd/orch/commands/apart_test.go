package commands_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// onNodesWithCPUs runs a test on a cluster whose nodes have these numbers of CPUs.
func onNodesWithCPUs(t *testing.T, cpus []api.CPUs, test func(*testing.T, *operator)) {
	peertest.Test(t, peertest.Options{Volumes: true, Silent: true}, func(t *testing.T, c *peertest.Cluster) {
		for _, each := range cpus {
			c.Add(api.Resources{CPUs: each, Memory: 8 << 30})
		}
		c.Nodes[0].StartFresh()
		c.RestartAll()
		c.Settle(time.Minute, c.Nodes...)
		test(t, &operator{c, c.Nodes[0]})
	})
}

// reserveOn takes CPUs of a node for another job.
func (o *operator) reserveOn(node int, cpus float64) {
	o.T.Helper()
	o.orch(fmt.Sprintf("run --name other%d --cpus %g --constraint node.hostname==%s other", node, cpus, o.Nodes[node].Name), exit.Done)
}

// nodesOfTasks returns the node of each running task whose name has the prefix.
func (o *operator) nodesOfTasks(prefix string) map[string]string {
	o.T.Helper()
	tasks, err := o.node.Agent.Tasks(o.T.Context(), api.TaskFilter{})
	o.Did(nil, err)

	nodes := map[string]string{}
	for _, task := range tasks {
		if strings.HasPrefix(task.ID, prefix) && task.State == api.Running {
			nodes[task.ID] = task.NodeName
		}
	}
	return nodes
}

// tasksPerNode returns how many of the tasks each used node has, in ascending order.
func tasksPerNode(nodesOfTasks map[string]string) []int {
	counts := map[string]int{}
	for _, node := range nodesOfTasks {
		counts[node]++
	}
	return slices.Sorted(maps.Values(counts))
}

// The third node is the emptiest, and the first node to win a task is the only one with the new image.
func TestDeploysKeepReplicasApart(t *testing.T) {
	const file = `services: {web: {image: %s, deploy: {replicas: %d, update_config: {monitor: 1s, %s}}}}`
	onNodesWithCPUs(t, []api.CPUs{4000, 4000, 4000}, func(t *testing.T, o *operator) {
		o.reserveOn(0, .5)
		o.reserveOn(1, .5)

		for project, tt := range []struct {
			replicas int
			update   string
			want     []int
		}{
			{2, "order: start-first", []int{1, 1}},
			{3, "order: stop-first", []int{1, 1, 1}},
			{3, "parallelism: 2", []int{1, 1, 1}},
			{2, "order: stop-first, parallelism: 2", []int{1, 1}},
			{6, "parallelism: 3", []int{2, 2, 2}},
		} {
			for version := range 10 {
				name := fmt.Sprint("p", project)
				image := fmt.Sprint(name, ":", version)
				for _, n := range o.Nodes {
					n.Engine.SetImage(image, false)
				}
				o.orch("deploy -p "+name+" "+clitest.Save(t, fmt.Sprintf(file, image, tt.replicas, tt.update)), exit.Done)

				if got := tasksPerNode(o.nodesOfTasks(name)); !slices.Equal(got, tt.want) {
					t.Errorf("%s, deploy %d: got %v tasks per node, want %v", tt.update, version, got, tt.want)
				}
			}
		}
	})
}

func TestAFullerNodeOrZoneGetsAReplica(t *testing.T) {
	onNodesWithCPUs(t, []api.CPUs{4000, 4000, 4000}, func(t *testing.T, o *operator) {
		fuller := o.Nodes[2].Name
		o.reserveOn(2, 2)
		o.orch("run --name nodes --replicas 3 v1", exit.Done)

		for i, zone := range []string{"a", "a", "b"} {
			o.orch("node label "+o.Nodes[i].Name+" zone="+zone, exit.Done)
		}
		o.Pass(10 * time.Second)
		o.orch("run --name zones --replicas 2 v1", exit.Done)

		for _, task := range []string{"nodes.2", "zones.1"} {
			award := peertest.LastAuction(t, o.node, task).Awards
			if last := award[len(award)-1]; last.NodeName != fuller || last.Outranked == "" || last.Score >= last.RunnerUpScore {
				t.Errorf("%s: got the award %+v, want %s to outrank a higher score", task, last, fuller)
			}
		}
		o.answers("explain zones.1", exit.Done, `1 task in zone "a"`, "ranked by")
	})
}

func TestASpareStaysApart(t *testing.T) {
	onNodesWithCPUs(t, []api.CPUs{4000, 4000, 4000}, func(t *testing.T, o *operator) {
		o.reserveOn(0, 3)
		o.orch("run --name web --replicas 2 v1", exit.Done)
		o.Split(o.Nodes[:2], o.Nodes[2:])
		o.Within(time.Minute, "two tasks run", peertest.Running(2, "web", o.Nodes[:2]...))
		if got := peertest.Runs("web", o.Nodes[0]); got != 1 {
			t.Errorf("got %d tasks on the fuller node, want 1", got)
		}
	})
}
