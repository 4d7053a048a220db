package main

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// checkout makes a directory a git checkout with that remote.
func checkout(t *testing.T, dir, remote string) {
	t.Helper()
	for _, args := range [][]string{{"init", "-q"}, {"remote", "add", "origin", remote}} {
		if out, err := exec.Command("git", append([]string{"-C", dir}, args...)...).CombinedOutput(); err != nil {
			t.Fatalf("git %s: %v, %s", args[0], err, out)
		}
	}
}

// TestDeployFromElsewhere has two directories of the same name, as on two machines.
func TestDeployFromElsewhere(t *testing.T) {
	const web = "services:\n  web: {image: \"nginx:1\"}\n"
	f := obedientCluster("")
	shop(t, web)
	if got := runDeploy(t, f); got.code != 0 {
		t.Fatalf("the first: got %s", got.text())
	}
	first := f.jobs[0].Labels[api.LabelOrigin]
	shop(t, strings.Replace(web, "nginx", "apache", 1))
	runDeploy(t, f).want(t, exit.Refused, "-p NAME", "--take-over", first).wantCalls(t, "")
	for _, c := range []struct {
		args string
		same bool // the project keeps its origin
	}{{"-p shop", true}, {"--take-over", false}, {"", false}} {
		got := runDeploy(t, f, strings.Fields(c.args)...)
		if from := f.jobs[0].Labels[api.LabelOrigin]; got.code != 0 || (from == first) != c.same {
			t.Errorf("with %q: got %s, and it is from %s", c.args, got.text(), from)
		}
	}
	testkit.Write(t, "compose.yaml", "name: shop\n"+web)
	f.jobs[0].Labels[api.LabelOrigin] = "n9:/srv/shop"
	runDeploy(t, f).want(t, exit.Done)
}

// TestDeployOfACheckout deploys the same repository from two places.
func TestDeployOfACheckout(t *testing.T) {
	f := obedientCluster("")
	for _, remote := range []string{"https://me:secret@github.com/me/all.git", "git@github.com:me/all.git"} {
		shop(t, "services:\n  web: {image: \"nginx:1\"}\n")
		checkout(t, "..", remote)
		if got := runDeploy(t, f); got.code != 0 || f.jobs[0].Labels[api.LabelOrigin] != "github.com/me/all/shop" {
			t.Errorf("%s: got %s, from %q", remote, got.text(), f.jobs[0].Labels[api.LabelOrigin])
		}
	}
}
