package commands_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// A volumeRig runs commands on three whole nodes whose volumes are real directories. The commands connect to n2.
type volumeRig struct {
	*peertest.Cluster
	run func(line string) clitest.Result
}

func withVolumes(t *testing.T, test func(*testing.T, *volumeRig)) {
	peertest.Test(t, peertest.Options{Nodes: 3, Volumes: true, OwnOracle: true, Silent: true}, func(t *testing.T, c *peertest.Cluster) {
		r := &volumeRig{Cluster: c}
		r.connect()
		test(t, r)
	})
}

func (r *volumeRig) connect() {
	dial := r.Nodes[2].Agent.ServeAPI()
	r.run = func(line string) clitest.Result { return runOn(r.T, dial, line) }
}

// must runs a command that has to succeed and print these texts to stderr.
func (r *volumeRig) must(line string, texts ...string) clitest.Result {
	r.T.Helper()
	got := r.run(line).Want(r.T, exit.Done, texts...)
	if r.T.Failed() {
		r.T.FailNow()
	}
	r.Pass(2 * time.Second)
	return got
}

// runWithCopy runs the job db on n0 with the volume app, which has one file and a copy on n1.
func (r *volumeRig) runWithCopy() {
	r.T.Helper()
	r.must("volume create app --node n0")
	r.write(0, "app", "first")
	r.must("node cordon n2")
	r.must("run --name db -v app:/data --copies 1 --copy-every 10s --failover-after 1m db:1")
	r.wantCopies("app", "n1")
	r.must("node resume n2")
}

// write replaces the one file of a volume on a node.
func (r *volumeRig) write(node int, volume, content string) {
	r.T.Helper()
	testkit.Write(r.T, filepath.Join(r.Nodes[node].Volumes.DirOf(volume), "rows"), content)
}

// read returns the file of a volume on a node, or "" if the node does not have it.
func (r *volumeRig) read(node int, volume string) string {
	dir := r.Nodes[node].Volumes.DirOf(volume)
	if dir == "" {
		return ""
	}
	content, _ := os.ReadFile(filepath.Join(dir, "rows")) // an empty volume has no file
	return string(content)
}

func (r *volumeRig) volumes() []api.VolumeCopy {
	all, err := r.Nodes[2].Agent.Volumes(r.T.Context())
	testkit.Must(r.T, err)
	return all
}

// names returns the names of all volumes, separated by spaces.
func (r *volumeRig) names() string {
	var names []string
	for _, v := range r.volumes() {
		names = append(names, v.Name)
	}
	return strings.Join(slices.Compact(names), " ")
}

func (r *volumeRig) wantVolumes(want string) {
	r.T.Helper()
	if got := r.names(); got != want {
		r.T.Fatalf("got the volumes %q, want %q", got, want)
	}
}

// wantCopies waits until exactly these nodes have a copy of a volume, and each copy has had an update.
func (r *volumeRig) wantCopies(volume string, nodes ...string) {
	r.T.Helper()
	r.Pass(15 * time.Second)
	since := time.Now()
	r.Within(3*time.Minute, "the copies of "+volume+" are current", func() string {
		r.Pass(2 * time.Second)
		all := r.volumes()
		var got []string
		for _, v := range all {
			switch {
			case v.Name != volume || !v.Copy:
			case v.Shows == nil || v.Shows.Before(since):
				got = append(got, v.NodeName+" (old)")
			default:
				got = append(got, v.NodeName)
			}
		}
		slices.Sort(got)
		if !slices.Equal(got, nodes) {
			return fmt.Sprintf("got copies on %q, want them on %q: %+v", got, nodes, all)
		}
		return ""
	})
}

// awaitTask waits until the task of a job runs on a node.
func (r *volumeRig) awaitTask(job string, node int) {
	r.T.Helper()
	r.Within(4*time.Minute, job+" runs", peertest.Running(1, job, r.Nodes[node]))
}
