package deploy_test

import (
	"context"
	"os"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

const mountsData = "services:\n  web: {image: x, volumes: [\"./data:/data\"]}\n"

// The nodes of these tests cannot say what they have at a path, as those of earlier releases.

func TestNodeDirectoryOnAnEarlierRelease(t *testing.T) {
	clitest.Shop(t, mountsData)
	f := clitest.ObedientCluster("")
	f.NodeList[1].Allow = nil
	name := f.NodeList[1].Name
	runDeploy(t, f, "--node-directory", name+":/srv/shop").Want(t, exit.Usage, name+" does not allow host-mounts").WantCalls(t, "")
	f.NodeList[1].Allow = []string{api.AllowHostMounts}
	runDeploy(t, f, "--node-directory", name+":/srv/shop").Want(t, exit.Done, "on that node: mkdir -p /srv/shop/data")
	runDeploy(t, f, "--node-directory", name+":/opt/shop").Want(t, exit.Refused, "cannot check whether the new path is empty").WantCalls(t, "")
	if _, err := os.Stat("data"); err == nil {
		t.Error("got a directory data on this machine, want none")
	}
}

// TestNodeDirectoryOnItsNode deploys a project from a laptop, and then without the flag in its directory on the node.
func TestNodeDirectoryOnItsNode(t *testing.T) {
	clitest.Shop(t, mountsData)
	onNode, err := os.Getwd()
	testkit.Must(t, err)
	clitest.Shop(t, mountsData)
	f := clitest.ObedientCluster("")
	f.NodeList = []api.Node{{ID: "12D3KooWhome", Name: "n1", Self: true, Status: api.NodeReady,
		Address: "192.0.2.1:7071", Allow: api.Allowances()}}
	runDeploy(t, f, "--node-directory", "n1:"+onNode).Want(t, exit.Done)
	before := f.JobList[0]

	f.NodeList[0].Address = "127.0.0.1:7071"
	runDeploy(t, f).Want(t, exit.Refused, "instead of its current path "+onNode+"/data", "use --node-directory n1:"+onNode+" as in the last")
	t.Chdir(onNode)
	runDeploy(t, f).Want(t, exit.Done, "is up to date")
	if got := f.JobList[0]; got.TemplateHash(0) != before.TemplateHash(0) {
		t.Errorf("got the mounts %v, want %v and the same tasks", got.Volumes, before.Volumes)
	}

	clitest.Shop(t, mountsData)
	f.NodeList[0].Address = "192.0.2.1:7071"
	runDeploy(t, f, "--take-over").Want(t, exit.Usage, "--node-directory n1:"+onNode)
}

// A clusterWithData has files at each path of one node, and nothing on the others.
type clusterWithData struct {
	*clitest.Fake
	on api.NodeID
}

func (f clusterWithData) PreparePath(_ context.Context, r api.PathRequest) (api.NodePath, error) {
	if r.Node == string(f.on) {
		return api.NodePath{Found: api.PathDirectory}, nil
	}
	return api.NodePath{Found: api.PathMissing}, nil
}

func TestNodeDirectoryWithDataOnAnotherNode(t *testing.T) {
	clitest.Shop(t, mountsData)
	f := clusterWithData{Fake: clitest.ObedientCluster("")}
	for i := range f.NodeList {
		f.NodeList[i].Allow, f.NodeList[i].Status = api.Allowances(), api.NodeReady
	}
	f.on = f.NodeList[1].ID
	empty := "--node-directory=" + f.NodeList[0].Name + ":/srv/shop"
	deployTo(t, f, empty).Want(t, exit.Refused, "to use those files, add --node-directory "+f.NodeList[1].Name+":/srv/shop")
	deployTo(t, f, empty, "--without-data").Want(t, exit.Done, "created an empty directory")
}
