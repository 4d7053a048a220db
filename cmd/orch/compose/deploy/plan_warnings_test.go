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
	const waits, loses = "will wait for its node", "will restart without the data"
	for keys, want := range map[string]string{
		``:                                waits,
		`, scale: 2`:                      loses,
		`, volumes: ["v:/v"]`:             "",
		`, volumes: ["./logs:/logs"]`:     "",
		`, deploy: {mode: global}`:        "",
		`, network_mode: "service:fixed"`: "",
		`, deploy: {placement: {constraints: ["node.hostname == home"]}}`: "",
		`, deploy: {placement: {constraints: ["node.hostname != home"]}}`: waits,
		`, volumes: ["v:/v"], x-orch-copies: 1`:                           loses,
	} {
		f := groupCluster(t, "volumes: {v: {}, w: {}}\nservices:\n  fixed: {image: x, volumes: [\"w:/w\"]}\n  db: {image: x"+keys+"}\n")
		f.VolumeList = []api.VolumeCopy{{Name: "unnamed", Jobs: []string{"shop-db"}, Path: "/data"}}
		got := runDeploy(t, f, "--detach").Want(t, exit.Done)
		if !strings.Contains(got.Err, want) || want == "" && strings.Contains(got.Err, "anonymous volume") {
			t.Errorf("with %q: got %s, want the note %q", keys, got.Text(), want)
		}
	}
}
