package docker_test

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
)

// transferImage transfers an image from one engine to another, as nodes do.
func transferImage(t *testing.T, from, to *docker.Driver, name string) {
	t.Helper()
	image, err := from.FindImage(t.Context(), name)
	testkit.Must(t, err)
	archive, err := from.SaveImage(t.Context(), image.ID)
	testkit.Must(t, err)
	defer archive.Close()
	file, err := os.Create(filepath.Join(t.TempDir(), "image.tar"))
	testkit.Must(t, err)
	defer file.Close()
	if _, err := io.Copy(file, archive); err != nil {
		t.Fatal(err)
	}
	image.ID, err = to.LoadImage(t.Context(), image.ID, file)
	if err != nil {
		t.Fatalf("LoadImage: %v", err)
	}
	testkit.Must(t, to.NameImage(t.Context(), image, name))
}

// TestImagesAreCopied copies an image that came from a registry, by its digest, and one that did not. Both can be
// used on the other engine, which reaches no registry, and both go when no job needs them.
func TestImagesAreCopied(t *testing.T) {
	cli := dockertest.Client(t)
	r := rig{cli: cli, cluster: dockertest.Cluster(t, cli), image: dockertest.Image(t, cli)}
	registry := newRegistry(t, r)
	second := dockertest.NewSecond(t, dockertest.SecondConfig{})
	notes := filepath.Join(t.TempDir(), "images.json")
	r.Driver = newDriver(t, docker.Config{Cluster: r.cluster, Node: node, Pulled: filepath.Join(t.TempDir(), "images.json")})
	open := func() *docker.Driver {
		return newDriver(t, docker.Config{Host: second.Host(), Cluster: r.cluster, Node: node, Pulled: notes})
	}
	other := open()

	app := registry.push("app:1")
	digest, err := r.Digest(t.Context(), app)
	testkit.Must(t, err)
	pulled := app + "@" + digest
	testkit.Must(t, r.Prepare(t.Context(), runtime.Spec{Image: pulled, Pull: "missing"}, nil))
	if _, err := other.FindImage(t.Context(), pulled); err == nil {
		t.Fatal("the other engine has the image already")
	}
	transferImage(t, r.Driver, other, pulled)
	transferImage(t, r.Driver, other, r.image)
	built, err := other.Digest(t.Context(), r.image)
	if err != nil || built == "" {
		t.Fatalf("the image came from no registry: Digest = %q, %v, want its ID", built, err)
	}

	other = open() // the next agent
	pinned := r.image + "@" + built
	for _, name := range []string{pulled, pinned} {
		awaitImage(t, other, name, true)
		if err := other.Prepare(t.Context(), runtime.Spec{Image: name, Pull: "never"}, nil); err != nil {
			t.Errorf("Prepare: %v", err)
		}
	}
	if got, err := other.Digest(t.Context(), app); err != nil || got != digest {
		t.Errorf("the image came from a registry, which only the agent reaches: Digest = %q, %v, want %q", got, err, digest)
	}
	tidy(t, other, pulled, pinned)
	awaitImage(t, other, pulled, true)
	awaitImage(t, other, pinned, true)
	tidy(t, other, pinned)
	awaitImage(t, other, pulled, false)
	awaitImage(t, other, pinned, true)
	tidy(t, other)
	awaitImage(t, other, pinned, false)
}
