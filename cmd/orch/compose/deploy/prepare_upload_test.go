package deploy_test

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// A farCluster has only the images that it was sent. None of its nodes is this machine.
type farCluster struct {
	*clitest.Fake
	images   map[string]string // archives, by name
	sent     int
	notAdmin bool
	refusal  error // of LoadImage
}

func newFarCluster() *farCluster {
	return &farCluster{Fake: clitest.ObedientCluster(""), images: map[string]string{}}
}

func (f *farCluster) Tokens(context.Context) ([]api.Token, error) {
	if f.notAdmin {
		return nil, api.Errorf(api.Forbidden, "token ci has the role deploy")
	}
	return nil, nil
}

func (f *farCluster) PushImage(_ context.Context, p api.ImagePush, _ func(api.ImageCopy) error) error {
	if f.images[p.Image] == "" {
		return api.Errorf(api.ImageNotFound, "node vps1 has no image %s", p.Image)
	}
	return nil
}

func (f *farCluster) LoadImage(_ context.Context, load api.ImageLoad, archive io.Reader) error {
	if f.refusal != nil {
		return f.refusal
	}
	content, err := io.ReadAll(archive)
	f.images[load.Image] = string(content)
	f.sent++
	return errors.Join(err, load.Validate())
}

const mountsPages = "services:\n  web: {image: x, volumes: [\"./html:/html:ro\"]}\n"

func writePages(t *testing.T) {
	testkit.Must(t, os.Mkdir("html", 0o755))
	testkit.Must(t, os.WriteFile("html/index.html", []byte("hello"), 0o644))
}

func TestDeploySendsDirectories(t *testing.T) {
	clitest.Shop(t, mountsPages)
	writePages(t)
	t.Setenv("PATH", t.TempDir()) // there is no docker command
	f := newFarCluster()
	f.notAdmin = true
	deployTo(t, f, "--dry-run").Want(t, exit.Done)
	if f.sent != 0 {
		t.Errorf("a dry run has sent %d images, want 0", f.sent)
	}
	deployTo(t, f).Want(t, exit.Done, "sending the files that web mounts to vps1")
	deployTo(t, f).Want(t, exit.Done, "shop is up to date")
	if got := f.images[f.JobList[0].Volumes[0].Source]; f.sent != 1 || !strings.Contains(got, "hello") {
		t.Errorf("%d images were sent, and the job mounts %.600q; want one, with the page", f.sent, got)
	}
}

func TestDeploySendsWhatItBuilds(t *testing.T) {
	clitest.Shop(t, "services:\n  db: {image: x}\n  web: {build: {dockerfile_inline: FROM scratch}}\n")
	dir := program(t, "docker", `#!/bin/sh
case "$1" in
build) echo "$*" >>"${0%/*}/builds"; echo built ;;
image) printf 'sha256:%064d\n' 7 ;;
save) [ ! -e "${0%/*}/broken" ] && echo layers ;;
esac
`)
	builds := func() []string { return slices.Collect(strings.Lines(clitest.ReadAll(filepath.Join(dir, "builds")))) }
	f := newFarCluster()
	f.notAdmin, f.NodeList[0].Arch = true, "arm64"
	for _, args := range [][]string{{"--dry-run"}, nil} {
		if got := deployTo(t, f, args...); got.Code == exit.Done || len(f.JobList)+len(builds()) > 0 ||
			!strings.Contains(got.Err, "requires an admin token") {
			t.Errorf("got %s, %d jobs and the builds %q; want a refusal", got.Text(), len(f.JobList), builds())
		}
	}

	f.notAdmin = false
	deployTo(t, f).Want(t, exit.Done, "sending the image of web to vps1")
	deployTo(t, f).Want(t, exit.Done, "shop is up to date") // the engine has no images, as in CI
	if got := builds(); len(got) != 1 || !strings.Contains(got[0], "--platform linux/arm64") {
		t.Errorf("got the builds %q, want one for the processor of the node", got)
	}
	if got := f.images["shop-web:000000000000"]; got != "layers\n" || f.sent != 1 {
		t.Errorf("%d images were sent: %q, want that of web", f.sent, f.images)
	}

	clear(f.images)
	testkit.Write(t, filepath.Join(dir, "broken"), "")
	deployTo(t, f).Want(t, exit.Error, "cannot distribute the image of web", "docker save")
}
