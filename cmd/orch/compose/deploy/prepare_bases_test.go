package deploy_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// taggingDocker is a docker command that keeps a file with the ID for each image name. Every build makes another image, and logs its name
// with the ID that shop-base has at that time. If the file stale exists, the images are older than every deploy.
const taggingDocker = `#!/bin/sh
cd "${0%/*}" && mkdir -p images
for last; do :; done
idOf() { case "$1" in sha256:*) echo "$1" ;; *) cat "images/$1" ;; esac; }
case "$1 $2" in
"image build") ;;
build*)
	while [ "$1" != --tag ]; do shift; done
	echo >>count
	printf 'sha256:%012d%052d\n' "$(wc -l <count)" 0 >"images/$2"
	echo "$2@$(cut -c19 images/shop-base)" >>builds ;;
images*) case "$last" in *:*) cat "images/${last%:latest}" ;; *) cat "images/$last"* ;; esac 2>/dev/null || true ;;
save*) echo layers ;;
tag*) id=$(idOf "$2") && echo "$id" >"images/$3" ;;
"image inspect")
	id=$(idOf "$last") || exit 1
	year=2999 && [ -e stale ] && year=0001
	tagged='"Metadata": {"LastTagTime": "'$year'-01-01T00:00:00Z"}'
	case "$4" in *json*) echo '{"Os": "linux", "RootFS": {"Layers": ["'$id'"]}, '"$tagged}" ;; *) echo "$id" ;; esac ;;
esac
`

// A baseStep changes a file, runs a command, and wants certain builds. In their list, NAME@N is a build after which shop-base is the
// image of the Nth build.
type baseStep struct{ change, line, want string }

// shopWithBase enters a project whose service app is built from the image of web. It returns the directory of the docker command.
func shopWithBase(t *testing.T, keysOfWeb string) string {
	clitest.Shop(t, `services:
  app: {build: {context: app, dockerfile_inline: FROM shop-base}}
  other: {build: {context: other, dockerfile_inline: FROM scratch}}
  web: {image: shop-base, build: {context: web, dockerfile_inline: FROM scratch}, `+keysOfWeb+`}
`)
	for _, name := range []string{"app", "other", "web"} {
		testkit.Must(t, os.Mkdir(name, 0o755))
	}
	return program(t, "docker", taggingDocker)
}

func wantBuilds(t *testing.T, dir string, step baseStep, run func(args []string) clitest.Result) {
	t.Helper()
	if step.change != "" {
		testkit.Write(t, step.change, clitest.ReadAll(step.change)+"x")
	}
	log := filepath.Join(dir, "builds")
	testkit.Write(t, log, "")

	run(strings.Fields(step.line)).Want(t, exit.Done)
	if got := strings.Join(strings.Fields(clitest.ReadAll(log)), " "); got != step.want {
		t.Fatalf("orch %s after a change of %q: got the builds %q, want %q", step.line, step.change, got, step.want)
	}
}

func TestChangedBaseRebuildsItsUsers(t *testing.T) {
	testkit.Long(t)
	const first = "shop-base@1 shop-app@1 shop-other@1"
	for name, c := range map[string]struct {
		keysOfWeb string
		steps     []baseStep
	}{
		"files": {"", []baseStep{
			{"", "deploy", first}, {"", "deploy", ""}, {"web/a", "deploy", "shop-base@4 shop-app@4"}, {"", "deploy", ""},
			{"app/a", "deploy", "shop-app@4"},
		}},
		"same files": {"", []baseStep{
			{"", "deploy", first}, {"", "deploy --no-cache web", "shop-base@4"}, {"", "deploy", "shop-app@4"}, {"", "deploy", ""},
		}},
		"standalone builds": {"", []baseStep{
			{"", "compose build", first}, {"", "deploy", ""}, {"", "compose build --no-cache web", "shop-base@4"},
			{"", "deploy", "shop-app@4"}, {"", "compose build app", "shop-app@4"}, {"", "deploy", ""},
		}},
		"selected service": {"", []baseStep{
			{"", "deploy", first}, {"", "deploy app", ""}, {"web/a", "deploy app", "shop-base@4 shop-app@4"},
		}},
		"name refers to another build": {"", []baseStep{
			{"", "deploy", first}, {"web/.dockerignore", "compose build web", "shop-base@4"},
			{"app/a", "revert", ""}, {"", "deploy", "shop-app@1"},
		}},
		"disabled base": {"profiles: [build]", []baseStep{
			{"", "compose build web", "shop-base@1"}, {"", "deploy", "shop-app@1 shop-other@1"}, {"web/a", "deploy", ""},
			{"", "compose build web", "shop-base@4"}, {"", "deploy", "shop-app@4"},
		}},
	} {
		t.Run(name, func(t *testing.T) {
			dir := shopWithBase(t, c.keysOfWeb)
			f := clitest.ObedientCluster("")
			f.NodeList = []api.Node{{ID: "12D3KooWhome", Name: "self", Status: api.NodeReady, Address: "127.0.0.1:7071"}}
			env := map[string]string{"PATH": os.Getenv("PATH"), "HOME": dir}
			for _, step := range c.steps {
				wantBuilds(t, dir, step, func(args []string) clitest.Result {
					if args[0] == "revert" {
						testkit.Must(t, os.Remove("web/.dockerignore"))
						return clitest.Result{}
					}
					return clitest.InTime(t, f, clitest.Setup{Args: args, Env: env})
				})
			}
		})
	}
}

// Each deploy runs on a new CI runner, which has no images.
func TestChangedBaseIsNoticedWithoutImages(t *testing.T) {
	dir := shopWithBase(t, "")
	f := newFarCluster()
	for _, step := range []baseStep{
		{"", "deploy app", "shop-base@1 shop-app@1"},
		{"", "deploy app", ""},
		{"web/a", "deploy web", "shop-base@3"},
		{"", "deploy app", "shop-base@4 shop-app@4"},
		{"", "deploy app web", ""},
	} {
		testkit.Must(t, os.RemoveAll(filepath.Join(dir, "images")))
		wantBuilds(t, dir, step, func(args []string) clitest.Result { return deployTo(t, f, args[1:]...) })
	}
}

func TestStaleLocalBaseRebuildsNothing(t *testing.T) {
	dir := shopWithBase(t, "profiles: [build]")
	f := newFarCluster()
	deploy := func(args []string) clitest.Result { return deployTo(t, f, args[1:]...) }
	base := filepath.Join(dir, "images", "shop-base")
	testkit.Must(t, os.Mkdir(filepath.Dir(base), 0o755))
	testkit.Write(t, base, fmt.Sprintf("sha256:%012d%052d\n", 8, 0))
	wantBuilds(t, dir, baseStep{"", "deploy app", "shop-app@8"}, deploy)

	testkit.Write(t, base, fmt.Sprintf("sha256:%012d%052d\n", 7, 0))
	testkit.Write(t, filepath.Join(dir, "stale"), "")
	wantBuilds(t, dir, baseStep{"", "deploy app", ""}, deploy)

	testkit.Must(t, os.Remove(filepath.Join(dir, "stale")))
	wantBuilds(t, dir, baseStep{"", "deploy app", "shop-app@7"}, deploy)
}

func TestRemovedNameOfABaseIsRestored(t *testing.T) {
	dir := shopWithBase(t, "")
	f := newFarCluster()
	deploy := func(args []string) clitest.Result {
		result := deployTo(t, f, args[1:]...)
		if strings.Contains(result.Err, "No such file") {
			t.Errorf("got %s, want no error of docker", result.Err)
		}
		return result
	}
	wantBuilds(t, dir, baseStep{"", "deploy app web", "shop-base@1 shop-app@1"}, deploy)

	testkit.Must(t, os.Remove(filepath.Join(dir, "images", "shop-base")))
	wantBuilds(t, dir, baseStep{"app/a", "deploy app web", "shop-app@1"}, deploy)
}

func TestSameBuildRunsOnce(t *testing.T) {
	clitest.Shop(t, `services:
  app: {image: shop-base, build: {dockerfile_inline: FROM scratch}}
  other: {build: {dockerfile_inline: FROM scratch, args: {V: "2"}}}
  worker: {build: {dockerfile_inline: FROM scratch, tags: [extra]}}
`)
	dir := program(t, "docker", taggingDocker)
	f := newFarCluster()
	deploy := func(args []string) clitest.Result { return deployTo(t, f, args[1:]...) }
	for _, step := range []baseStep{
		{"", "deploy", "shop-base@1 shop-other@1"}, {"", "deploy", ""}, {"main.py", "deploy", "shop-base@3 shop-other@3"},
	} {
		wantBuilds(t, dir, step, deploy)
	}

	want := clitest.ReadAll(filepath.Join(dir, "images", "shop-base"))
	for _, name := range []string{"shop-worker", "shop-worker:000000000003", "extra"} {
		if got := clitest.ReadAll(filepath.Join(dir, "images", name)); got != want {
			t.Errorf("%s: got the image %q, want %q", name, got, want)
		}
	}
}
