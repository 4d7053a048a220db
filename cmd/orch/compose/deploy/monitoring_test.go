package deploy_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

const mountsSocket = `"/var/run/docker.sock:/var/run/docker.sock"`

// monitoredCluster returns a cluster whose first node is this machine. All nodes allow everything.
func monitoredCluster(t *testing.T, services string) (f *clitest.Fake, here string) {
	f = groupCluster(t, "volumes: {data: {}}\nservices:\n"+services)
	for i := range f.NodeList {
		f.NodeList[i].Allow = api.Allowances()
	}
	return f, onNode + string(f.NodeList[0].ID)
}

func TestDeployRunsWatchersHere(t *testing.T) {
	const here = "here"
	for keys, want := range map[string]string{
		`volumes: [SOCKET]`: here,
		`volumes: ["/run/docker.sock:/tmp/docker.sock:ro"]`:                               here,
		`volumes: ["/run/user/1000/docker.sock:/docker.sock"]`:                            here,
		`volumes: ["/var/run:/var/run:ro"]`:                                               here,
		`volumes: ["/proc:/host/proc:ro"]`:                                                here,
		`volumes: ["/sys/fs/cgroup/:/cgroup:ro"]`:                                         here,
		`volumes: ["/var/lib/docker/containers:/logs:ro"]`:                                here,
		`volumes: [{type: bind, source: /, target: /host}]`:                               here,
		`volumes: [SOCKET], platform: amd64`:                                              here + " node.platform.arch==amd64",
		`volumes: [SOCKET], deploy: {placement: {constraints: [node.role == manager]}}`:   here,
		`volumes: [SOCKET], deploy: {placement: {constraints: [node.hostname==home]}}`:    "node.hostname==home",
		`volumes: [SOCKET], deploy: {mode: global}`:                                       "",
		`volumes: [SOCKET], deploy: {replicas: 2, placement: {max_replicas_per_node: 1}}`: "",
		`volumes: ["/lib/modules:/lib/modules:ro"]`:                                       "",
	} {
		t.Run(keys, func(t *testing.T) {
			f, at := monitoredCluster(t, fmt.Sprintf("  w: {image: x, %s}\n", strings.ReplaceAll(keys, "SOCKET", mountsSocket)))
			for _, args := range [][]string{{"--dry-run"}, {"--detach"}} {
				if got := runDeploy(t, f, args...); strings.Contains(got.Err,
					"w runs only on vps1: it mounts") != strings.HasPrefix(want, here) {
					t.Errorf("%s: got %s, want the constraints %q", args, got.Text(), want)
				}
			}
			wantConstraints(t, f, strings.Replace(want, here, at, 1), "shop-w")
		})
	}
}

func TestDeployLeavesWatchersWhereTheyRun(t *testing.T) {
	f, here := monitoredCluster(t, "  w: {image: x, volumes: ["+mountsSocket+", \"./w.conf:/w.conf:ro\"]}\n")
	testkit.Write(t, "w.conf", "a=1")
	f.SecretValues = map[string]string{}
	runDeploy(t, f).Want(t, exit.Done)
	f.NodeList[0].Self, f.NodeList[2].Self, f.NodeList[2].Address = false, true, "127.0.0.1:7071"
	runDeploy(t, f).Want(t, exit.Done, "shop is up to date")
	wantConstraints(t, f, here, "shop-w")

	f.JobList[0].Constraints = nil // as earlier releases have stored it
	runDeploy(t, f).Want(t, exit.Done, "shop is up to date")

	f.JobList[0].Constraints = []string{onNode + "removed"}
	runDeploy(t, f).Want(t, exit.Done, "w runs only on home")
}

func TestDeployOfAWatcherWithOthers(t *testing.T) {
	const gen = "  gen: {image: x, volumes: [" + mountsSocket + ", \"data:/data\"]}\n"
	const web = "  web: {image: x, volumes: [\"data:/data\"]%s}\n"
	t.Run("a volume ties them", func(t *testing.T) {
		f, here := monitoredCluster(t, gen+fmt.Sprintf(web, ""))
		runDeploy(t, f, "web").Want(t, exit.Done)
		runDeploy(t, f).Want(t, exit.Done, "1 of 2 services changed")
		wantConstraints(t, f, here, "shop-gen", "shop-web")
		runDeploy(t, f).Want(t, exit.Done, "shop is up to date")
	})
	t.Run("a network ties them", func(t *testing.T) {
		f, here := monitoredCluster(t, "  vpn: {image: x}\n  w: {image: x, network_mode: \"service:vpn\", volumes: ["+mountsSocket+"]}\n")
		runDeploy(t, f).Want(t, exit.Done)
		wantConstraints(t, f, here, "shop-vpn", "shop-w")
	})
	t.Run("the other has a constraint", func(t *testing.T) {
		f, _ := monitoredCluster(t, gen+fmt.Sprintf(web, ", deploy: {placement: {constraints: [node.hostname==home]}}"))
		runDeploy(t, f).Want(t, exit.Done)
		wantConstraints(t, f, "node.hostname==home", "shop-gen", "shop-web")
	})
	t.Run("the volume is elsewhere", func(t *testing.T) {
		f, _ := monitoredCluster(t, gen)
		f.VolumeList = []api.VolumeCopy{{Name: "shop_data", Node: f.NodeList[2].ID, NodeName: "home", Used: true}}
		runDeploy(t, f).Want(t, exit.Done, "gen mounts /var/run/docker.sock from node home, because volume shop_data is on that node")
		wantConstraints(t, f, "", "shop-gen")
	})
	t.Run("the volume has copies", func(t *testing.T) {
		f, _ := monitoredCluster(t, gen+fmt.Sprintf(web, ", x-orch-copies: 1"))
		runDeploy(t, f).Want(t, exit.Done, "gen starts on vps1")
		wantConstraints(t, f, "", "shop-gen", "shop-web")
		if len(f.Created) == 0 || f.Created[0].Node != string(f.NodeList[0].ID) {
			t.Errorf("deploy has made %+v, want shop_data on this machine", f.Created)
		}
	})
	t.Run("only other machines allow it", func(t *testing.T) {
		f, _ := monitoredCluster(t, gen)
		f.NodeList[0].Allow = nil
		runDeploy(t, f).Want(t, exit.Usage, "vps1 does not allow engine-socket,host-mounts").WantCalls(t, "")
	})
}
