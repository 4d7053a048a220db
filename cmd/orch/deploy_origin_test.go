package main

import (
	"os/exec"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func TestPlainRemote(t *testing.T) {
	for remote, want := range map[string]string{
		"https://github.com/me/shop.git":            "github.com/me/shop",
		"https://me:secret@GitHub.com/me/shop/":     "github.com/me/shop",
		"https://secret@github.com/me/shop?token=x": "github.com/me/shop",
		"git@github.com:me/shop.git":                "github.com/me/shop",
		"ssh://git@github.com:2222/me/shop.git":     "github.com/me/shop",
		"github.com:me/shop":                        "github.com/me/shop",
		"git@n1:/srv/git/shop.git":                  "n1/srv/git/shop",
		"ssh://n1/srv/git/shop.git":                 "n1/srv/git/shop",
		"me:secret@github.com/me/shop":              "",
		"https://me:se/cret@github.com/me/shop":     "",
		"/srv/git/shop.git":                         "",
		"file:///srv/git/shop.git":                  "",
		"../shop":                                   "",
		"":                                          "",
	} {
		if got := plainRemote(remote); got != want {
			t.Errorf("%q: got %q, want %q", remote, got, want)
		}
	}
}

// checkout makes a directory a git checkout with that remote.
func checkout(t *testing.T, dir, remote string) {
	t.Helper()
	for _, args := range [][]string{{"init", "-q"}, {"remote", "add", "origin", remote}} {
		if out, err := exec.Command("git", append([]string{"-C", dir}, args...)...).CombinedOutput(); err != nil {
			t.Fatalf("git %s: %v, %s", args[0], err, out)
		}
	}
}

// A directory can have any name, and a label cannot.
func TestOriginIsALabel(t *testing.T) {
	dir := t.TempDir() + strings.Repeat("/ä\n\xff", 60)
	job := api.NewJob()
	job.Name, job.Image, job.Labels = "web", "nginx:1", map[string]string{api.LabelOrigin: originOf(dir)}
	if err := job.Validate(); err != nil || !utf8.ValidString(originOf(dir)) {
		t.Errorf("%q: %v", originOf(dir), err)
	}
}

// TestDeployFromElsewhere has two directories of the same name, as on two machines.
func TestDeployFromElsewhere(t *testing.T) {
	const web = "services:\n  web: {image: \"nginx:1\"}\n"
	f := obedientCluster("")
	shop(t, web)
	if got := deploy(t, f); got.code != 0 {
		t.Fatalf("the first: got %s", got.text())
	}
	first := f.jobs[0].Labels[api.LabelOrigin]
	shop(t, strings.Replace(web, "nginx", "apache", 1))
	deploy(t, f).want(t, exit.Refused, "-p NAME", "--take-over", first).wantCalls(t, "")
	for _, c := range []struct {
		args string
		same bool // the project keeps its origin
	}{{"-p shop", true}, {"--take-over", false}, {"", false}} {
		got := deploy(t, f, strings.Fields(c.args)...)
		if from := f.jobs[0].Labels[api.LabelOrigin]; got.code != 0 || (from == first) != c.same {
			t.Errorf("with %q: got %s, and it is from %s", c.args, got.text(), from)
		}
	}
	testkit.Write(t, "compose.yaml", "name: shop\n"+web)
	f.jobs[0].Labels[api.LabelOrigin] = "n9:/srv/shop"
	deploy(t, f).want(t, exit.Done)
}

// TestDeployOfACheckout deploys the same repository from two places.
func TestDeployOfACheckout(t *testing.T) {
	f := obedientCluster("")
	for _, remote := range []string{"https://me:secret@github.com/me/all.git", "git@github.com:me/all.git"} {
		shop(t, "services:\n  web: {image: \"nginx:1\"}\n")
		checkout(t, "..", remote)
		if got := deploy(t, f); got.code != 0 || f.jobs[0].Labels[api.LabelOrigin] != "github.com/me/all/shop" {
			t.Errorf("%s: got %s, from %q", remote, got.text(), f.jobs[0].Labels[api.LabelOrigin])
		}
	}
}
