package deploy_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// A buildRig is a cluster on this machine, with a docker command whose builds each make another image.
type buildRig struct {
	*clitest.Fake
	t   *testing.T
	dir string // of the docker command, and the user's home
}

func newBuildRig(t *testing.T, file string) *buildRig {
	clitest.Shop(t, file)
	r := &buildRig{Fake: clitest.ObedientCluster(""), t: t}
	r.NodeList = []api.Node{{ID: "12D3KooWhome", Name: "self", Status: api.NodeReady, Address: "127.0.0.1:7071"}}
	r.dir = program(t, "docker", `#!/bin/sh
log="${0%/*}/builds"
[ "$1" = build ] && echo "$* V=$V" >>"$log"
inspected="${0%/*}/inspected"
[ "$4" = "{{json .}}" ] && [ -e "$inspected" ] && exec cat "$inspected"
printf 'sha256:%012d\n' "$(wc -l <"$log")"
`)
	testkit.Write(t, filepath.Join(r.dir, "builds"), "")
	return r
}

// want runs a command, after which there have been so many builds, and the last of them has had the texts.
func (r *buildRig) want(line string, builds int, texts ...string) clitest.Result {
	r.t.Helper()
	env := map[string]string{"PATH": os.Getenv("PATH"), "HOME": r.dir}
	got := clitest.InTime(r.t, r.Fake, clitest.Setup{Args: strings.Fields(line), Env: env}).Want(r.t, exit.Done)
	all := strings.Split(strings.TrimSpace(clitest.ReadAll(filepath.Join(r.dir, "builds"))), "\n")
	if len(all) != builds {
		r.t.Fatalf("orch %s: got the builds %q, want %d", line, all, builds)
	}
	for _, text := range texts {
		if last := all[builds-1]; !strings.Contains(last, text) {
			r.t.Errorf("orch %s: got docker %s, want %q", line, last, text)
		}
	}
	return got
}

func (r *buildRig) wantImage(job, want string) {
	r.t.Helper()
	i, err := r.Find(job)
	testkit.Must(r.t, err)
	if got := r.JobList[i].Image; got != want {
		r.t.Errorf("%s has the image %s, want %s", job, got, want)
	}
}

const builtShop = `services:
  web: {image: shop, build: {dockerfile_inline: FROM scratch, args: {V: file}}}
  worker: {image: shop, depends_on: [web]}
`

func TestBuildFlags(t *testing.T) {
	r := newBuildRig(t, builtShop)
	r.want("deploy --build-arg V=flag", 1, "--build-arg V ", "V=flag")
	r.want("deploy --build-arg V=flag", 1)
	r.want("deploy", 2, "V=file")
	r.want("deploy --no-cache", 3, "--no-cache")
	r.want("deploy", 3).WantCalls(t, "")
	r.wantImage("shop-worker", "shop:000000000003")
	runDeploy(t, r.Fake, "--no-build", "--no-cache").Want(t, exit.Usage, "--no-build cannot be used with")
}

func TestRebuildKeepsTheDeployedImageOnlyIfKnownToBeTheSame(t *testing.T) {
	const deployed, rebuilt = "shop:000000000001", "shop:000000000002"
	for name, c := range map[string]struct{ inspected, want string }{
		"same content":    {`{"Os": "linux", "RootFS": {"Layers": ["sha256:a"]}}`, deployed},
		"unknown content": {`{"Os": "", "RootFS": {}}`, rebuilt}, // an incomplete image on Docker 28
	} {
		t.Run(name, func(t *testing.T) {
			r := newBuildRig(t, builtShop)
			testkit.Write(t, filepath.Join(r.dir, "inspected"), c.inspected)
			r.want("deploy", 1)

			testkit.Write(t, "main.py", "")
			r.want("deploy", 2)
			r.wantImage("shop-web", c.want)
		})
	}
}

func TestNoDepsBuildsTheImageOfAnotherService(t *testing.T) {
	r := newBuildRig(t, builtShop)
	r.want("deploy", 1)
	testkit.Write(t, "main.py", "")
	r.want("deploy --no-deps --prune worker", 2).WantCalls(t, "put shop-worker")
	r.wantImage("shop-web", "shop:000000000001")
	r.wantImage("shop-worker", "shop:000000000002")
}

func TestProjectDirectory(t *testing.T) {
	clitest.Shop(t, "services:\n  web: {image: \"app:${TAG}\"}\n")
	testkit.Must(t, os.Mkdir("staging", 0o755))
	testkit.Write(t, "staging/.env", "TAG=2\n")
	f := clitest.ObedientCluster("")
	runDeploy(t, f, "compose.yaml", "--project-directory", "staging").Want(t, exit.Done).WantCalls(t, "put staging-web")
	if got := f.JobList[0].Image; got != "app:2" {
		t.Errorf("got the image %s, want app:2", got)
	}
}

func TestDeployCompletesServices(t *testing.T) {
	clitest.Shop(t, shopFile+"  tools: {image: x, profiles: [tools], pre_start: [{command: x}]}\n")
	for line, want := range map[string]string{
		"":      "db\nmigrate\ntools\nweb\n:4\n",
		"db ":   "migrate\ntools\nweb\n:4\n",
		"w":     "web\n:4\n",
		"compo": "yaml\nyml\n:8\n",
	} {
		args := append([]string{"__complete", "deploy"}, strings.Split(line, " ")...)
		clitest.InTime(t, clitest.ObedientCluster(""), clitest.Setup{Args: args}).WantOut(t, want)
	}
}

func TestDeployTakesWhatWasBuilt(t *testing.T) {
	r := newBuildRig(t, builtShop)
	r.want("compose build --no-cache --pull --build-arg V=flag", 1, "--no-cache", "--pull", "V=flag").WantCalls(t, "")
	r.want("deploy", 1)
	r.wantImage("shop-worker", "shop:000000000001")
	r.want("compose build web", 2, "V=file")
	r.want("deploy", 2)
	r.wantImage("shop-worker", "shop:000000000002")
	testkit.Write(t, "main.py", "")
	r.want("deploy", 3)
}

func TestNoBuildTakesWhatWasBuilt(t *testing.T) {
	r := newBuildRig(t, builtShop+"  unnamed: {build: {dockerfile_inline: FROM scratch}}\n")
	r.want("compose build unnamed", 1)
	testkit.Write(t, "main.py", "")
	r.want("deploy --no-build", 1)
	r.wantImage("shop-unnamed", "shop-unnamed:000000000001")
	r.wantImage("shop-worker", "shop")
	r.want("compose build web", 2)
	r.want("deploy --no-build --no-deps worker", 2)
	r.wantImage("shop-worker", "shop:000000000002")
}
