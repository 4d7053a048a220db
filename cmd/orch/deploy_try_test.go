package main

import (
	"testing"

	"github.com/exitae337/orchestergo/cmd/orch/exit"
)

// If a volume is another one, the services before it must not change either.
func TestDeployChangesNothingIfAVolumeDiffers(t *testing.T) {
	shop(t, nfsFile)
	f := obedientCluster("")
	f.differs = "shop-db"
	deploy(t, f).want(t, exit.Refused, "nothing was changed: volume shop_data exists", "keep what it has").wantCalls(t, "")
}
