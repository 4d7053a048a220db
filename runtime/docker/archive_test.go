package docker_test

import (
	"archive/tar"
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
)

// The image has no tar and no shell, and the files of the task's secret are gone from the engine's machine.
func TestArchive(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	spec := r.spec("db", "sleep")
	spec.Secrets = []runtime.SecretFile{{Path: "/conf/password", Mode: 0o444, Value: []byte("hunter2")}}
	id := r.start(t, spec).ID
	do := func(action api.ArchiveAction, path string, stdin *bytes.Buffer) (stdout *bytes.Buffer, stderr string, _ error) {
		var errs strings.Builder
		stdout = new(bytes.Buffer)
		e := api.Exec{Archive: &api.Archive{Action: action, Path: path}}
		_, err := r.Exec(t.Context(), id, e, api.ExecClient{Stdin: stdin, Stdout: stdout, Stderr: &errs})
		return stdout, errs.String(), err
	}

	var sent bytes.Buffer
	w := tar.NewWriter(&sent)
	testkit.Must(t, w.WriteHeader(&tar.Header{Typeflag: tar.TypeSymlink, Name: "link", Linkname: "password"}))
	testkit.Must(t, w.Close())
	_, _, err := do(api.ArchivePut, "/conf", &sent)
	testkit.Must(t, err)

	for path, want := range map[string]string{"/conf/link": `{"exists":true,"link":"/conf/password"}`, "/none": `{"exists":false}`} {
		if got, _, err := do(api.ArchiveStat, path, nil); err != nil || got.String() != want+"\n" {
			t.Errorf("%s: got %s and %v, want %s", path, got, err, want)
		}
	}
	archive, said, err := do(api.ArchiveGet, "/conf", nil)
	testkit.Must(t, err)
	var got []string
	entries := tar.NewReader(archive)
	for h, err := entries.Next(); err == nil; h, err = entries.Next() {
		got = append(got, h.Name)
	}
	if want := []string{"conf/", "conf/link"}; !slices.Equal(got, want) || !strings.Contains(said, `skipping "/conf/password"`) {
		t.Errorf("got %q and %q, want %q and a line about the secret", got, said, want)
	}
	if _, _, err := do(api.ArchiveGet, "/conf/password", nil); api.CodeOf(err) != api.Invalid {
		t.Errorf("got %v for the secret, want it refused", err)
	}
}
