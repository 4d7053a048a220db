package docker_test

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/image"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/runtime/oci"
)

// storeRig returns a rig on an engine of its own, whose driver keeps notes about images.
func storeRig(t *testing.T, cfg dockertest.SecondConfig) rig {
	t.Helper()
	engine := dockertest.NewSecond(t, cfg)
	r := rig{cli: engine.Client(), cluster: "c"}
	r.Driver = newDriver(t, docker.Config{Host: engine.Host(), Cluster: r.cluster, Node: node, Pulled: filepath.Join(t.TempDir(), "images.json")})
	return r
}

// importFiles makes an image of one layer with these files.
func (r rig) importFiles(t *testing.T, name string, files *bytes.Buffer) {
	t.Helper()
	source := image.ImportSource{Source: files, SourceName: "-"}
	answer, err := r.cli.ImageImport(t.Context(), source, name, image.ImportOptions{Changes: []string{`CMD ["/file"]`}})
	testkit.Must(t, err)
	defer answer.Close()
	_, err = io.Copy(io.Discard, answer)
	testkit.Must(t, err)
}

// addLayer makes an image of the image base and a layer with one more file.
func (r rig) addLayer(t *testing.T, base, name string) {
	t.Helper()
	created, err := r.cli.ContainerCreate(t.Context(), &container.Config{Image: base}, nil, nil, nil, "")
	testkit.Must(t, err)
	file := archive(t, map[string]string{"version": rand.Text()})
	testkit.Must(t, r.cli.CopyToContainer(t.Context(), created.ID, "/", file, container.CopyToContainerOptions{}))

	_, err = r.cli.ContainerCommit(t.Context(), created.ID, container.CommitOptions{Reference: name})
	testkit.Must(t, err)
	testkit.Must(t, r.cli.ContainerRemove(t.Context(), created.ID, container.RemoveOptions{}))
}

// save returns a file with the archive of an image, without its lowest skip layers.
func (r rig) save(t *testing.T, id string, skip int) *os.File {
	t.Helper()
	saved, err := r.SaveImage(t.Context(), id)
	testkit.Must(t, err)
	defer saved.Close()
	content, err := io.ReadAll(saved)
	testkit.Must(t, err)

	var body io.Reader = bytes.NewReader(content)
	if skip > 0 {
		whole, err := oci.ReadArchive(bytes.NewReader(content), int64(len(content)))
		testkit.Must(t, err)
		body, _, err = whole.WithoutLayers(skip)
		testkit.Must(t, err)
	}

	file, err := os.Create(filepath.Join(t.TempDir(), "image.tar"))
	testkit.Must(t, err)
	t.Cleanup(func() { file.Close() })
	_, err = io.Copy(file, body)
	testkit.Must(t, err)
	return file
}

func (r rig) find(t *testing.T, name string) runtime.Image {
	t.Helper()
	found, err := r.FindImage(t.Context(), name)
	testkit.Must(t, err)
	return found
}

// TestTransferBetweenStores sends two versions of an image from each image store to each one. The second lacks the layer that they share.
func TestTransferBetweenStores(t *testing.T) {
	t.Parallel()
	flavors := []dockertest.Flavor{dockertest.Current, dockertest.Classic, dockertest.Oldest}
	senders := map[dockertest.Flavor]rig{}
	for _, flavor := range flavors {
		senders[flavor] = storeRig(t, dockertest.SecondConfig{Flavor: flavor})
	}

	for _, toFlavor := range flavors {
		to := storeRig(t, dockertest.SecondConfig{Flavor: toFlavor})
		for _, fromFlavor := range flavors {
			t.Run(fmt.Sprintf("%s to %s", fromFlavor, toFlavor), func(t *testing.T) { sendTwoVersions(t, senders[fromFlavor], to) })
		}
	}
}

func sendTwoVersions(t *testing.T, from, to rig) {
	ctx := t.Context()
	from.importFiles(t, "base:1", archive(t, map[string]string{"file": rand.Text()}))
	from.addLayer(t, "base:1", "app:1")
	from.addLayer(t, "base:1", "app:2")
	first, second := from.find(t, "app:1"), from.find(t, "app:2")

	// An engine that lacks the layer refuses the archive, and keeps nothing of it.
	if _, err := to.LoadImage(ctx, second.ID, from.save(t, second.ID, 1)); !errors.Is(err, runtime.ErrNeedsAllLayers) {
		t.Errorf("without the lower layer: got %v, want %v", err, runtime.ErrNeedsAllLayers)
	}
	if got, err := to.FindImageContent(ctx, second.Content); !errors.Is(err, runtime.ErrNoImage) {
		t.Errorf("after the refusal: got %+v, %v, want no image", got, err)
	}

	_, err := to.LoadImage(ctx, first.ID, from.save(t, first.ID, 0))
	testkit.Must(t, err)
	if got, err := to.CountImageLayers(ctx, second.Layers); err != nil || got != 1 {
		t.Fatalf("got %d present layers, %v; want 1", got, err)
	}

	localID, err := to.LoadImage(ctx, second.ID, from.save(t, second.ID, 1))
	testkit.Must(t, err)
	testkit.Must(t, to.NameImage(ctx, runtime.Image{ID: localID, OtherIDs: second.IDs()}, "app:2"))
	if got := to.find(t, "app:2@"+second.ID); got.ID != localID || got.Content != second.Content || len(got.Digests) > 0 {
		t.Errorf("by the sender's ID: got %+v, want the ID %s, the content %s and no digests", got, localID, second.Content)
	}
	if got, err := to.FindImageContent(ctx, first.Content); err != nil || got.ID == localID {
		t.Errorf("by the content of the first version: got %+v, %v, want another image than the second", got, err)
	}

	// The receiver can pass the image on.
	if _, err := from.LoadImage(ctx, localID, to.save(t, localID, 0)); err != nil {
		t.Errorf("back to the sender: %v", err)
	}
}

// TestLoadNeedsTheBlobs has a containerd store with the files of a layer, but in another compression than the image refers to. The engine
// would accept the archive without that layer, and could not save the image afterwards.
func TestLoadNeedsTheBlobs(t *testing.T) {
	t.Parallel()
	from, to := storeRig(t, dockertest.SecondConfig{Flavor: dockertest.Classic}), storeRig(t, dockertest.SecondConfig{Flavor: dockertest.Current})
	files := map[string]string{"file": rand.Text()}
	from.importFiles(t, "base:1", archive(t, files))
	to.importFiles(t, "base:1", archive(t, files))
	from.addLayer(t, "base:1", "app:1")
	app := from.find(t, "app:1")

	if _, err := to.LoadImage(t.Context(), app.ID, from.save(t, app.ID, 1)); !errors.Is(err, runtime.ErrNeedsAllLayers) {
		t.Fatalf("got %v, want %v", err, runtime.ErrNeedsAllLayers)
	}
	localID, err := to.LoadImage(t.Context(), app.ID, from.save(t, app.ID, 0))
	testkit.Must(t, err)
	if _, err := from.LoadImage(t.Context(), localID, to.save(t, localID, 0)); err != nil {
		t.Errorf("back to the sender: %v", err)
	}
}

// TestLoadOnAFullDisk loads an image whose archive fits on the engine's disk, and whose files do not.
func TestLoadOnAFullDisk(t *testing.T) {
	t.Parallel()
	const diskSize = 32 << 20
	from := storeRig(t, dockertest.SecondConfig{Flavor: dockertest.Current})
	from.importFiles(t, "large:1", archive(t, map[string]string{"file": strings.Repeat("x", diskSize+1<<20)}))
	large := from.find(t, "large:1")

	for _, flavor := range []dockertest.Flavor{dockertest.Current, dockertest.Classic} {
		to := storeRig(t, dockertest.SecondConfig{Flavor: flavor, Disk: diskSize})
		_, err := to.LoadImage(t.Context(), large.ID, from.save(t, large.ID, 0))
		if err == nil || !strings.Contains(err.Error(), "disk is full") {
			t.Errorf("%s: got %v, want that the disk is full", flavor, err)
		}
		if got, err := to.ListImages(t.Context()); err != nil || len(got) > 0 {
			t.Errorf("%s: got the images %+v, %v, want none", flavor, got, err)
		}
	}
}

// TestImageWithoutBlobs pulls an image whose layer the engine has unpacked already. The containerd store then skips the download, and
// cannot save the image.
func TestImageWithoutBlobs(t *testing.T) {
	cli := dockertest.Client(t)
	r := rig{cli: cli, cluster: dockertest.Cluster(t, cli)}
	r.Driver = newDriver(t, docker.Config{Cluster: r.cluster, Node: node, Pulled: filepath.Join(t.TempDir(), "images.json")})
	registry := newRegistry(t, r)

	files := map[string]string{"file": testkit.Read(t, dockertest.Program(t)) + rand.Text()}
	local := registry.host + "/local:1"
	r.importFiles(t, local, archive(t, files))
	base := registry.pushLayer("base:1", archive(t, files))
	testkit.Must(t, r.Prepare(t.Context(), runtime.Spec{Image: base, Pull: "missing"}, nil))

	pulled := r.find(t, base)
	_, err := r.LoadImage(t.Context(), pulled.ID, r.save(t, pulled.ID, 0))
	if errors.Is(err, runtime.ErrIncomplete) != pulled.Incomplete || err != nil && !pulled.Incomplete {
		t.Errorf("the image is incomplete: %t, but its archive gives the error %v", pulled.Incomplete, err)
	}

	// The engine hides the configuration of the image. A task gets a volume for its VOLUME all the same.
	r.image = base
	spec := r.spec("db", "/file", "sleep")
	spec.Keep = true
	task := r.start(t, spec)
	volumes, err := r.TaskVolumes(t.Context())
	if err != nil || len(volumes) != 1 || volumes[0].Path != "/data" {
		t.Errorf("got the volumes %+v, %v, want one for /data", volumes, err)
	}
	testkit.Must(t, cli.ContainerRemove(t.Context(), task.ID, container.RemoveOptions{Force: true}))

	listed, err := r.ListImages(t.Context())
	testkit.Must(t, err)
	for _, one := range listed {
		if one.ID == pulled.ID && !one.Created.Equal(createdAt) && !one.Created.IsZero() {
			t.Errorf("got the creation time %v, want %v or none", one.Created, createdAt)
		}
	}

	tidy(t, r.Driver)
	if _, err := r.FindImage(t.Context(), base); !errors.Is(err, runtime.ErrNoImage) {
		t.Errorf("when no job needs it: got %v, want that it is removed", err)
	}
}
