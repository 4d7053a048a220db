package deploy_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// onNode begins the constraint with which orch deploy holds a service on one node.
const onNode = "node.id=="

const codeAndLogs = `services:
  app: {image: x, volumes: ["code:/code", "cache:/cache"]}
  web: {image: x, volumes: ["code:/code", "./logs:/logs"]}
  worker: {image: x, volumes: ["cache:/cache"]}
  free: {image: x}
volumes: {code: {}, cache: {}}
`

// groupCluster returns a cluster whose first node is this machine, with an engine that has no volumes.
func groupCluster(t *testing.T, file string) *clitest.Fake {
	clitest.Shop(t, file)
	testkit.Must(t, os.Mkdir("logs", 0o755))
	program(t, "docker", "#!/bin/sh\n")
	f := clitest.ObedientCluster("")
	f.NodeList[0].Address, f.NodeList[0].Allow = "127.0.0.1:7071", []string{api.AllowHostMounts}
	return f
}

func wantConstraints(t *testing.T, f *clitest.Fake, want string, jobs ...string) {
	t.Helper()
	for _, name := range jobs {
		i, err := f.Find(name)
		testkit.Must(t, err)
		if got := strings.Join(slices.Sorted(slices.Values(f.JobList[i].Constraints)), " "); got != want {
			t.Errorf("%s has the constraints %q, want %q", name, got, want)
		}
	}
}

func TestDeployKeepsAGroupOnThisMachine(t *testing.T) {
	f := groupCluster(t, codeAndLogs)
	here := onNode + string(f.NodeList[0].ID)
	runDeploy(t, f, "--dry-run").Want(t, exit.Done, "app runs only on vps1: it shares a volume with web", "worker runs only on vps1")
	runDeploy(t, f, "worker").Want(t, exit.Done)
	wantConstraints(t, f, here, "shop-worker")
	runDeploy(t, f).Want(t, exit.Done)
	wantConstraints(t, f, here, "shop-app", "shop-web", "shop-worker")
	wantConstraints(t, f, "", "shop-free")
	runDeploy(t, f).Want(t, exit.Done, "shop is up to date")
}

func TestDeployUsesNoDirectoryOfAnotherMachine(t *testing.T) {
	f := groupCluster(t, codeAndLogs)
	f.VolumeList = []api.VolumeCopy{{Name: "shop_cache", Node: f.NodeList[2].ID, NodeName: "home", Used: true}}
	runDeploy(t, f).Want(t, exit.Usage, "web must run on node vps1", "its volume shop_cache is on node home").WantCalls(t, "")
}

func TestDeployGivesAGroupTheConstraintsOfAll(t *testing.T) {
	file := func(second string) string {
		return `services:
  a: {image: x, volumes: ["v:/v"], deploy: {placement: {constraints: [node.labels.zone==eu]}}}
  b: {image: x, volumes: ["v:/v"], deploy: {placement: {constraints: [` + second + `]}}}
volumes: {v: {}}
`
	}
	f := groupCluster(t, file("node.hostname==home"))
	runDeploy(t, f).Want(t, exit.Usage, "a, b share a volume, and no node meets all their constraints").WantCalls(t, "")
	testkit.Write(t, "compose.yaml", file("node.labels.disk==ssd"))
	runDeploy(t, f).Want(t, exit.Done)
	wantConstraints(t, f, "node.labels.disk==ssd node.labels.zone==eu", "shop-a", "shop-b")
}

// No volume is mounted by all, so two services could make theirs on different machines, and the third would run nowhere.
func TestDeployMakesTheVolumesOfAGroupOnOneMachine(t *testing.T) {
	const chain = `services:
  a: {image: x, volumes: ["one:/one"]}
  b: {image: x, volumes: ["two:/two"]}
  c: {image: x, volumes: ["one:/one", "two:/two"]}
volumes: {one: {}, two: {}}
`
	for _, tt := range []struct {
		have []api.VolumeCopy
		want string
	}{
		{nil, "shop_one 12D3KooWhome, shop_two 12D3KooWhome"},
		{[]api.VolumeCopy{{Name: "shop_one", Node: "there", Used: true}}, "shop_two there"},
	} {
		f := groupCluster(t, chain)
		f.VolumeList = tt.have
		runDeploy(t, f).Want(t, exit.Done)
		if got := strings.Join(output.Texts(f.Created, func(v api.VolumeCreation) string { return v.Name + " " + v.Node }),
			", "); got != tt.want {
			t.Errorf("deploy has made %q, want %q", got, tt.want)
		}
		wantConstraints(t, f, "", "shop-a", "shop-b", "shop-c")
	}
}
