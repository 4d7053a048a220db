package docker_test

import (
	"slices"
	"strings"
	"testing"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
)

// TestFilesOfAnotherImage mounts a directory and a file of an image that has no program.
func TestFilesOfAnotherImage(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	files := importImage(t, r.cli, map[string]string{
		"site/index.html": "hello", "site/de/index.html": "hallo", "seed/dump.sql": "create",
	}, "LABEL "+api.LabelFiles+"=1")
	if found, err := r.FindImage(t.Context(), files); err != nil || !found.For("riscv64") {
		t.Errorf("FindImage = %+v, %v, want an image for every processor", found, err)
	}
	spec := r.spec("web", "cat", "/site/index.html", "cat", "/site/de/index.html", "cat", "/seed/dump.sql", "touch", "/seed/dump.sql",
		"touch", "/site/new")
	for _, target := range []string{"/site", "/seed/dump.sql"} {
		spec.Access.Volumes = append(spec.Access.Volumes, api.Volume{Type: "image", Source: files, Target: target, ReadOnly: true})
	}
	c := r.run(t, spec)
	got := r.texts(t, c.ID, "stdout")
	if want := []string{"hello", "hallo", "create"}; !slices.Equal(got, want) {
		t.Errorf("the task reads %q, want %q", got, want)
	}
	if said := r.texts(t, c.ID, "stderr"); len(said) != 1 || !strings.Contains(said[0], "/site/new: read-only file system") {
		t.Errorf("the task says %q, want that it cannot write to the directory alone", said)
	}
	in, err := r.cli.ContainerInspect(t.Context(), c.ID)
	if err != nil || len(in.Mounts) != 1 {
		t.Fatalf("it mounts %+v, %v", in.Mounts, err)
	}
	testkit.Must(t, r.Remove(t.Context(), c.ID))
	if _, err := r.cli.VolumeInspect(t.Context(), in.Mounts[0].Name); !cerrdefs.IsNotFound(err) {
		t.Errorf("the directory is left when the task is gone: %v", err)
	}

	spec.Command, spec.Options.ReadOnly = []string{"cat", "/seed/dump.sql"}, true
	spec.Labels.Epoch++
	c = r.run(t, spec)
	if got := r.texts(t, c.ID); !slices.Equal(got, []string{"create"}) {
		t.Errorf("with a root that is read-only, the task reads %q, want its file", got)
	}

	spec.Access.Volumes[0].Target = "/none"
	spec.Labels.Epoch++
	if _, err := r.Start(t.Context(), spec, nil); err == nil || !strings.Contains(err.Error(), "mount /none from image "+files) {
		t.Errorf("with a path that the image does not have: %v", err)
	}
	left, err := r.cli.ContainerList(t.Context(),
		container.ListOptions{All: true, Filters: filters.NewArgs(filters.Arg("ancestor", files))})
	if err != nil || len(left) > 0 {
		t.Errorf("containers of the image are left: %+v, %v", left, err)
	}
}
