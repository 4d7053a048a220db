package commands_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// awaitNodes waits until the running tasks of a job use exactly these nodes.
func (o *operator) awaitNodes(job string, want ...string) {
	o.T.Helper()
	o.Within(3*time.Minute, "the tasks of "+job+" are placed", func() string {
		got := slices.Compact(slices.Sorted(maps.Values(o.nodesOfTasks(job + "."))))
		if !slices.Equal(got, want) {
			return fmt.Sprintf("got tasks on %v, want %v", got, want)
		}
		return ""
	})
}

func TestPoolTakesOnlyJobsThatAsk(t *testing.T) {
	peertest.Short(t)
	onNodesWithCPUs(t, []api.CPUs{2000, 8000}, func(_ *testing.T, o *operator) {
		o.orch("run --name web --replicas 2 v1", exit.Done)
		o.orch("node label n1 orch:pool=gpu", exit.Done)
		o.awaitNodes("web", "n0")

		for i, constraint := range []string{"node.labels.orch:pool==gpu", "node.hostname==n1", "node.id==" + string(o.Nodes[1].ID)} {
			name := fmt.Sprint("asks", i)
			o.orch("run --name "+name+" --constraint "+constraint+" v1", exit.Done)
			o.awaitNodes(name, "n1")
		}
		o.orch("run --name sidecar --network container:asks0 v1", exit.Done)
		o.awaitNodes("sidecar", "n1")
		o.orch("run --name each --type global v1", exit.Done)
		o.awaitNodes("each", "n0", "n1")

		// Excluding all other nodes is no request for this one.
		o.orch("run -d --name other --constraint node.hostname!=n0 v1", exit.Done)
		o.Pass(15 * time.Second)
		o.answers("explain other.0", exit.Done, "dedicated to pool gpu")
		o.awaitNodes("other")

		o.orch("node label n1 orch:pool-", exit.Done)
		o.awaitNodes("other", "n1")
	})
}

func TestPoolKeepsTasksWithTheirData(t *testing.T) {
	withVolumes(t, func(_ *testing.T, r *volumeRig) {
		r.runWithCopy()
		r.must("node label n0 orch:pool=gpu")
		r.Pass(time.Minute)
		r.must("restart db")
		r.awaitTask("db", 0)

		r.must("run --name dump --dry-run -v app:/data dump:1")
		r.must("run --name dump -v app:/data dump:1")
		r.awaitTask("dump", 0)
	})
}

func TestPoolMovesTheCopyThatCannotFailOver(t *testing.T) {
	withVolumes(t, func(_ *testing.T, r *volumeRig) {
		r.runWithCopy()
		r.must("node label n1 orch:pool=gpu")
		r.wantCopies("app", "n1", "n2")
	})
}

func TestPoolDoesNotHideFoundData(t *testing.T) {
	withSearch(t, "run", func(_ *testing.T, r searchRig) {
		r.leave(1)
		r.must("node label n1 orch:pool=gpu")
		r.must(searchRun + "db")
		r.awaitTask("shop-db", 1)
	})
}
