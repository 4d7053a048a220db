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

// A deploy must not make a copy the primary, which it would do by creating the volume on the copy's node.
func TestDeployOntoARecordedButUnusedVolume(t *testing.T) {
	clitest.Shop(t, `
services: {db: {image: x, volumes: ["data:/data"]}}
volumes: {data: {driver_opts: {type: none, o: bind, device: /tmp}}}
`)
	for name, tt := range map[string]struct {
		records     []api.VolumeCopy
		wantCreated int
	}{
		"no record":           {nil, 1},
		"a copy on this host": {[]api.VolumeCopy{{Name: "shop_data", Node: "12D3KooWhome", NodeName: "n1", Copy: true}}, 0},
	} {
		f := clitest.ObedientCluster("")
		f.NodeList = []api.Node{{ID: "12D3KooWhome", Name: "n1", Self: true, Status: api.NodeReady,
			Address: "127.0.0.1:7071", Allow: api.Allowances()}}
		f.VolumeList = tt.records

		runDeploy(t, f).Want(t, exit.Done)

		if len(f.Created) != tt.wantCreated {
			t.Errorf("%s: got the new volumes %+v, want %d", name, f.Created, tt.wantCreated)
		}
	}
}
