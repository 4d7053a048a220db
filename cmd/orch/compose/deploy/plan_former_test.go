package deploy_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func clusterOnThisHost() *clitest.Fake {
	f := clitest.ObedientCluster("")
	f.NodeList = []api.Node{{ID: "12D3KooWhome", Name: "self", Status: api.NodeReady, Address: "127.0.0.1:7071", Allow: api.Allowances()}}
	return f
}

func TestDeployRefusesRenamedLeftover(t *testing.T) {
	former := filepath.Join(t.TempDir(), "data")
	deploy := func(line string) clitest.Result {
		f := clusterOnThisHost()
		f.VolumeList = []api.VolumeCopy{
			{Name: "old", Node: "12D3KooWother", NodeName: "other", Directory: former, Used: true},
			{Name: "old", Node: f.NodeList[0].ID, Directory: former},
		}
		return clitest.Waited(t, f, line)
	}

	clitest.Shop(t, `services: {db: {image: "db:1", volumes: ["./data:/data"], x-orch-copies: 0}}`)
	deploy("deploy").Want(t, exit.Done) // the directory has never moved

	testkit.Write(t, ".data.orch-lineage", "")
	deploy("deploy").Want(t, exit.Refused, "the data has moved to "+former+" on node other", "--without-data")
	deploy("deploy --without-data").Want(t, exit.Done)
}

type clusterWithoutDisk struct{ *clitest.Fake }

func (clusterWithoutDisk) PreparePath(context.Context, api.PathRequest) (api.NodePath, error) {
	return api.NodePath{Found: api.PathMissing, MissingDisk: "/mnt/disk"}, nil
}

func TestDeployCreatesNothingOnMissingDisk(t *testing.T) {
	clitest.Shop(t, `services: {db: {image: "db:1", volumes: ["./data:/data"]}}`)
	clitest.Waited(t, clusterWithoutDisk{clusterOnThisHost()}, "deploy").Want(t, exit.Done, "nothing is mounted at /mnt/disk")

	if _, err := os.Stat("data"); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v for the directory, want it to be missing", err)
	}
}
