package deploy_test

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// checkout makes a directory a git checkout with that remote.
func checkout(t *testing.T, dir, remote string) {
	t.Helper()
	testkit.NeedPrograms(t, "git")
	for _, args := range [][]string{{"init", "-q"}, {"remote", "add", "origin", remote}} {
		if out, err := exec.Command("git", append([]string{"-C", dir}, args...)...).CombinedOutput(); err != nil {
			t.Fatalf("git %s: %v, %s", args[0], err, out)
		}
	}
}

// TestDeployFromElsewhere has two directories of the same name, as on two machines.
func TestDeployFromElsewhere(t *testing.T) {
	const web = "services:\n  web: {image: \"nginx:1\"}\n"
	f := clitest.ObedientCluster("")
	clitest.Shop(t, web)
	if got := runDeploy(t, f); got.Code != 0 {
		t.Fatalf("the first: got %s", got.Text())
	}
	first := f.JobList[0].Labels[api.LabelOrigin]
	clitest.Shop(t, strings.Replace(web, "nginx", "apache", 1))
	runDeploy(t, f).Want(t, exit.Refused, "-p NAME", "--take-over", first).WantCalls(t, "")
	for _, c := range []struct {
		args string
		same bool // the project keeps its origin
	}{{"-p shop", true}, {"--take-over", false}, {"", false}} {
		got := runDeploy(t, f, strings.Fields(c.args)...)
		if from := f.JobList[0].Labels[api.LabelOrigin]; got.Code != 0 || (from == first) != c.same {
			t.Errorf("with %q: got %s, and it is from %s", c.args, got.Text(), from)
		}
	}
	testkit.Write(t, "compose.yaml", "name: shop\n"+web)
	f.JobList[0].Labels[api.LabelOrigin] = "n9:/srv/shop"
	runDeploy(t, f).Want(t, exit.Done)
}

// TestDeployOfACheckout deploys the same repository from two places.
func TestDeployOfACheckout(t *testing.T) {
	f := clitest.ObedientCluster("")
	for _, remote := range []string{"https://me:secret@github.com/me/all.git", "git@github.com:me/all.git"} {
		clitest.Shop(t, "services:\n  web: {image: \"nginx:1\"}\n")
		checkout(t, "..", remote)
		if got := runDeploy(t, f); got.Code != 0 || f.JobList[0].Labels[api.LabelOrigin] != "github.com/me/all/shop" {
			t.Errorf("%s: got %s, from %q", remote, got.Text(), f.JobList[0].Labels[api.LabelOrigin])
		}
	}
}
