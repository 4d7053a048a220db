package composecmd_test

import (
	"context"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// withoutSignals is a cluster whose nodes drop the signal of a request, as those of 0.9.0 do.
type withoutSignals struct{ *clitest.Fake }

func (withoutSignals) Exec(context.Context, string, api.Exec, api.ExecClient) (api.ExecEnd, error) {
	return api.ExecEnd{}, api.Exec{}.Validate()
}

func TestKillSuggestsAnUpgrade(t *testing.T) {
	shop := running()
	f := clitest.NewCluster(clitest.Steps(shop.tasks))
	f.JobList = shop.jobs

	got := clitest.Orch(withoutSignals{f}, "compose", "-p", "shop", "kill", "-s", "HUP", "web")
	got.Want(t, exit.Usage, "signals need orch 0.10.0 on the task's node")
}
