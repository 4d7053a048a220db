package deploy_test

import (
	"errors"
	"os"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func TestDeployRefusesTheStandInOfACopy(t *testing.T) {
	for _, key := range []string{"", ", x-orch-copies: 1"} {
		clitest.Shop(t, `services: {db: {image: "db:1", volumes: ["./data:/data"]`+key+`}}`)
		if err := errors.Join(os.Mkdir("data", 0o700), os.Mkdir(".data.orch-copy", 0o700)); err != nil {
			t.Fatal(err)
		}
		f := clitest.ObedientCluster("")
		f.NodeList = []api.Node{{ID: "12D3KooWhome", Name: "self", Status: api.NodeReady, Address: "127.0.0.1:7071",
			Allow: []string{api.AllowHostMounts}}}
		clitest.Waited(t, f, "deploy").Want(t, exit.Refused, "has a copy of the data, not the primary", "--without-data").WantCalls(t, "")
		clitest.Waited(t, f, "deploy --without-data").Want(t, exit.Done)
	}
}
