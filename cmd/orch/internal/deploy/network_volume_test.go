package deploy_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

const nfsFile = `services:
  web: {image: "nginx:1"}
  db: {image: "postgres:17", volumes: ["data:/data"]}
volumes:
  data: {driver_opts: {type: nfs, o: "addr=10.0.0.1,rw", device: ":/db"}}
`

func TestWarningOfTwoWriters(t *testing.T) {
	const warning = "its replacement may write to the same files"
	for file, want := range map[string]bool{
		nfsFile: true,
		strings.Replace(nfsFile, "image: \"postgres:17\"", "image: \"postgres:17\", x-orch-on-partition: freeze", 1): false,
		strings.Replace(nfsFile, "data:/data", "data:/data:ro", 1):                                                   false,
		strings.Replace(nfsFile, "type: nfs", "type: ext4", 1):                                                       false,
	} {
		clitest.Shop(t, file)
		f := clitest.ObedientCluster("")
		f.NodeList = []api.Node{{ID: "12D3KooWhome", Name: "home", Self: true, Status: api.NodeReady, Allow: []string{api.AllowHostMounts}}}
		got := runDeploy(t, f)
		if got.Code != 0 || strings.Contains(got.Err, warning) != want || want && !strings.Contains(got.Err, "--on-partition freeze") {
			t.Errorf("%s\ngot %s, want a warning: %v", file, got.Text(), want)
		}
	}
	f := clitest.ExampleCluster()
	f.VolumeList = []api.VolumeCopy{{Name: "pg", Shared: true}} // somebody has made it with docker volume create
	clitest.Orch(f, "run", "-d", "--name", "db", "-v", "pg:/data", "postgres:17").Want(t, exit.Done, warning,
		"orch update db --on-partition freeze")
}
