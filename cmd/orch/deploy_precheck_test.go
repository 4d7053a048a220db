package main

import (
	"testing"

	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// If a volume is another one, the services before it must not change either.
func TestDeployChangesNothingIfAVolumeDiffers(t *testing.T) {
	shop(t, nfsFile)
	f := obedientCluster("")
	f.differs = "shop-db"
	runDeploy(t, f).want(t, exit.Refused, "nothing was changed: volume shop_data exists", "keep what it has").wantCalls(t, "")
}

func TestDeployChangesNothingIfItsTokenMayNotChangeAll(t *testing.T) {
	shop(t, "services:\n  app: {image: x}\n  web: {image: x, depends_on: [app]}\n")
	f := obedientCluster("")
	f.forbidden = "shop-web"
	runDeploy(t, f).want(t, exit.Forbidden, "nothing was changed: the token cannot change job shop-web").wantCalls(t, "")
}
