package deploy_test

import (
	"context"
	"os"
	"path/filepath"
	goruntime "runtime"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// A mixedCluster has the node m1 on this machine, and the riscv64 node m2.
type mixedCluster struct {
	*clitest.Fake
	dir    string // of the docker command
	listed []api.NodeImage
}

func newMixedCluster(t *testing.T, file string) *mixedCluster {
	clitest.Shop(t, file)
	c := &mixedCluster{Fake: clitest.ObedientCluster("")}
	c.NodeList = []api.Node{
		{ID: "m1", Name: "m1", Status: api.NodeReady, OS: "linux", Arch: goruntime.GOARCH, Address: "127.0.0.1:7071", Self: true},
		{ID: "m2", Name: "m2", Status: api.NodeReady, OS: "linux", Arch: "riscv64", Address: "192.0.2.2:7071"},
	}
	c.dir = program(t, "docker", `#!/bin/sh
log="${0%/*}/builds"
case "$*" in
"build --platform "*) echo "$3" >>"$log" ;;
build*) echo `+ofM1+` >>"$log" ;;
*.Architecture*) exec tail -n 1 "$log" ;;
images*) [ -s "$log" ] || exit 0 ;;
esac
printf 'sha256:%012d\n' "$(wc -l <"$log")"
`)
	return c
}

func (c *mixedCluster) ListImages(context.Context) (api.ImageList, error) {
	return api.ImageList{Images: c.listed}, nil
}

func (c *mixedCluster) PushImage(_ context.Context, _ api.ImagePush, each func(api.ImageCopy) error) error {
	return each(api.ImageCopy{Node: "m2", NodeName: "m2", Error: "another platform", WrongPlatform: true})
}

// deploy deploys the project, and checks the platforms of all builds so far.
func (c *mixedCluster) deploy(t *testing.T, want ...string) {
	t.Helper()
	result := deployTo(t, c).Want(t, exit.Done)
	if got := strings.Fields(clitest.ReadAll(filepath.Join(c.dir, "builds"))); !slices.Equal(got, want) {
		t.Errorf("got builds for %q, want %q", got, want)
	}
	if strings.Contains(result.Err, "push again") || strings.Contains(result.Err, "on demand") {
		t.Errorf("got %s, want no advice to repeat the transfer", result.Err)
	}
}

const (
	ofM1 = "linux/" + goruntime.GOARCH
	ofM2 = "linux/riscv64"

	builtWeb = "volumes: {data: {}}\nservices:\n  web:\n    image: shop\n    build: {context: src, dockerfile_inline: FROM scratch}\n"
	onlyOnM2 = "    deploy: {placement: {constraints: [node.hostname==m2]}}\n"
)

func TestBuildIsForTheNodesOfTheService(t *testing.T) {
	testkit.Long(t)
	for name, tt := range map[string]struct{ added, want string }{
		"platform":              {"    platform: linux/riscv64\n", ofM2},
		"own platform":          {"    platform: " + ofM1 + "\n", ofM1},
		"constraint":            {onlyOnM2, ofM2},
		"volume":                {"    volumes: [data:/data]\n", ofM2},
		"service with an image": {"  worker:\n    image: shop\n" + onlyOnM2, ofM2},
		"network owner":         {"    network_mode: service:vpn\n  vpn:\n    image: vpn\n" + onlyOnM2, ofM2},
		"unrelated service":     {"  db:\n    image: db\n" + onlyOnM2, ofM1},
	} {
		t.Run(name, func(t *testing.T) {
			c := newMixedCluster(t, builtWeb)
			testkit.Must(t, os.Mkdir("src", 0o755))
			c.VolumeList = []api.VolumeCopy{{Name: "shop_data", Node: "m2", NodeName: "m2", Used: true}}
			c.deploy(t, ofM1)

			testkit.Write(t, "compose.yaml", builtWeb+tt.added)
			want := slices.Compact([]string{ofM1, tt.want})
			c.deploy(t, want...)
			c.deploy(t, want...)
		})
	}
}

// The service may run anywhere, and only a node of the other architecture has its image.
func TestUnchangedProjectKeepsItsPlatform(t *testing.T) {
	c := newMixedCluster(t, builtWeb)
	testkit.Must(t, os.Mkdir("src", 0o755))
	c.NodeList[0].Cordoned = true
	c.deploy(t, ofM2)

	c.NodeList[0].Cordoned = false
	c.deploy(t, ofM2)

	testkit.Write(t, filepath.Join(c.dir, "builds"), "")
	c.listed = []api.NodeImage{{Repository: "shop", Tag: "000000000001", Nodes: []string{"m2"}}}
	c.deploy(t)
	if got := c.JobList[0].Generation; got != 1 {
		t.Errorf("got generation %d, want 1", got)
	}
}
