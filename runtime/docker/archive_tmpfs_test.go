package docker_test

import (
	"archive/tar"
	"bytes"
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
)

// archiveOf returns an archive with an empty file of each name, or a symbolic link for NAME>TARGET.
func archiveOf(t *testing.T, names ...string) *bytes.Buffer {
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	for _, name := range names {
		h := &tar.Header{Name: name, Mode: 0o644}
		if link, target, ok := strings.Cut(name, ">"); ok {
			h = &tar.Header{Typeflag: tar.TypeSymlink, Name: link, Linkname: target}
		}
		testkit.Must(t, w.WriteHeader(h))
	}
	testkit.Must(t, w.Close())
	return &archive
}

func TestArchiveAndTmpfs(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	volume := api.Volume{Type: "volume", Source: r.cluster + "-kept", Target: "/app/cache/kept"}
	_, err := r.MakeVolume(t.Context(), volume, 7)
	testkit.Must(t, err)
	t.Cleanup(func() {
		dockertest.Sweep(t, r.cli, r.cluster) // a volume stays while a container uses it
		testkit.Must(t, r.RemoveVolume(context.Background(), volume.Source, 7))
	})

	spec := r.spec("db", "sleep")
	spec.Options.Tmpfs = []string{"/app/cache:size=1m"}
	spec.Access.Volumes = []api.Volume{volume}
	id := r.start(t, spec).ID
	do := func(action api.ArchiveAction, path string, names ...string) (stdout *bytes.Buffer, stderr string, _ error) {
		var errs strings.Builder
		stdout = new(bytes.Buffer)
		e := api.Exec{Archive: &api.Archive{Action: action, Path: path}}
		_, err := r.Exec(t.Context(), id, e, api.ExecClient{Stdin: archiveOf(t, names...), Stdout: stdout, Stderr: &errs})
		return stdout, errs.String(), err
	}

	_, _, err = do(api.ArchivePut, "/", "to-app>app", "to-cache>/app/cache", "app/cache.txt", "app/cache/kept/a")
	testkit.Must(t, err)
	_, _, err = do(api.ArchivePut, "/to-cache/kept", "b")
	testkit.Must(t, err)
	_, _, err = do(api.ArchiveGet, "/to-cache") // the link itself
	testkit.Must(t, err)

	for _, tt := range []struct {
		action      api.ArchiveAction
		path, entry string
	}{
		{api.ArchivePut, "/app/cache", "f"},
		{api.ArchivePut, "/dev/shm", "f"},
		{api.ArchivePut, "/to-cache", "f"},
		{api.ArchivePut, "/to-app", "cache/f"},
		{api.ArchiveGet, "/app/cache", "f"},
		{api.ArchiveGet, "/to-cache/.", "f"},
		{api.ArchiveGet, "/dev/shm", "f"},
		{api.ArchiveStat, "/to-app/cache/sub/f", "f"},
	} {
		if _, _, err := do(tt.action, tt.path, tt.entry); api.CodeOf(err) != api.Invalid || !strings.Contains(err.Error(), "tmpfs") {
			t.Errorf("%+v: got %v, want an error about the tmpfs", tt, err)
		}
	}

	for path, top := range map[string]string{"/app": "app/", "/to-app/.": "./"} {
		archive, said, err := do(api.ArchiveGet, path)
		testkit.Must(t, err)
		var got []string
		entries := tar.NewReader(archive)
		for h, err := entries.Next(); err == nil; h, err = entries.Next() {
			if h.Typeflag != tar.TypeDir {
				got = append(got, strings.TrimPrefix(h.Name, top))
			}
		}
		slices.Sort(got)
		want := []string{"cache.txt", "cache/kept/a", "cache/kept/b"}
		if !slices.Equal(got, want) || !strings.Contains(said, `"/app/cache"`) {
			t.Errorf("%s: got %q and %q, want %q and a line about the tmpfs", path, got, said, want)
		}
	}
}
