package deploy_test

import (
	"testing"

	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// If a volume is another one, the services before it must not change either.
const nfsFile = `services:
  web: {image: "nginx:1"}
  db: {image: "postgres:17", volumes: ["data:/data"]}
volumes:
  data: {driver_opts: {type: nfs, o: "addr=10.0.0.1,rw", device: ":/db"}}
`

func TestDeployChangesNothingIfAVolumeDiffers(t *testing.T) {
	clitest.Shop(t, nfsFile)
	f := clitest.ObedientCluster("")
	f.Differs = "shop-db"
	runDeploy(t, f).Want(t, exit.Refused, "(nothing was changed): volume shop_data exists", "keep what it has").WantCalls(t, "")
}

func TestDeployChangesNothingIfItsTokenMayNotChangeAll(t *testing.T) {
	clitest.Shop(t, "services:\n  app: {image: x}\n  web: {image: x, depends_on: [app]}\n")
	f := clitest.ObedientCluster("")
	f.Forbidden = "shop-web"
	runDeploy(t, f).Want(t, exit.Forbidden, "(nothing was changed): the token cannot change job shop-web").WantCalls(t, "")
}
