package deploy_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func TestDeployOfASoundProjectWarnsOfNothing(t *testing.T) {
	f := groupCluster(t, "services:\n  web: {image: x, volumes: [\"./logs:/logs:z\"]}\n")
	for _, project := range []string{"blog", "shop", "app", "cloud", "dev", "media", "wiki"} {
		f.JobList = nil // two of them would write to the same directory
		if got := runDeploy(t, f, "-p", project).Want(t, exit.Done); strings.Contains(got.Err, "warning") {
			t.Errorf("%s: got %s, want no warning", project, got.Text())
		}
	}
}

func TestDeployWarnsOfSELinuxOnANode(t *testing.T) {
	f := groupCluster(t, "services:\n  web: {image: x, volumes: [\"./logs:/logs:z\"], security_opt: [label=disable]}\n")
	f.NodeList[0].SELinux = true
	got := runDeploy(t, f).Want(t, exit.Done, "bind.selinux", "container_file_t")
	if strings.Contains(got.Err, "privileged") {
		t.Errorf("got %s, want no advice to run privileged", got.Text())
	}
}

func TestDeployTellsOfDataThatCanBeLeftBehind(t *testing.T) {
	for keys, want := range map[string]bool{
		``:                                true,
		`, volumes: ["v:/v"]`:             false,
		`, volumes: ["./logs:/logs"]`:     false,
		`, deploy: {mode: global}`:        false,
		`, network_mode: "service:fixed"`: false,
		`, deploy: {placement: {constraints: ["node.hostname == home"]}}`: false,
		`, deploy: {placement: {constraints: ["node.hostname != home"]}}`: true,
		`, volumes: ["v:/v"], x-orch-copies: 1`:                           true,
	} {
		f := groupCluster(t, "volumes: {v: {}, w: {}}\nservices:\n  fixed: {image: x, volumes: [\"w:/w\"]}\n  db: {image: x"+keys+"}\n")
		f.VolumeList = []api.VolumeCopy{{Name: "unnamed", Jobs: []string{"shop-db"}, Path: "/data"}}
		if got := runDeploy(t, f, "--detach").Want(t, exit.Done); strings.Contains(got.Err,
			"will restart without the data if the node fails") != want {
			t.Errorf("with %q: got %s, want the advice: %t", keys, got.Text(), want)
		}
	}
}
