package images

import (
	"archive/tar"
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

// TestPackFiles wants a node to give files the name that orch deploy has given them, and to refuse other files for it.
func TestPackFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	deep := filepath.Join("html", strings.Repeat("é", 90), strings.Repeat("d", 200))
	testkit.Must(t, errors.Join(os.MkdirAll(deep, 0o755), os.Symlink("index.html", "html/link"),
		os.WriteFile("html/index.html", []byte("hello"), 0o644), os.WriteFile(filepath.Join(deep, "run"), nil, 0o755)))
	testkit.Write(t, "compose.yaml", "name: shop\nservices: {web: {image: x, volumes: [\"./html:/srv/html:ro\"]}}")
	project, err := compose.Load(t.Context(), compose.Source{})
	testkit.Must(t, err)
	tree := compose.Make(project).Services[0].Trees[0]
	var archive, device bytes.Buffer
	testkit.Must(t, tree.Archive(&archive))
	testkit.Must(t, tar.NewWriter(&device).WriteHeader(&tar.Header{Typeflag: tar.TypeChar, Name: "null"}))
	out, err := os.Create("image.tar")
	testkit.Must(t, err)
	defer out.Close()
	if _, err := packFiles(out, tree.Image, "amd64", strings.NewReader(archive.String())); err != nil {
		t.Errorf("the files of %s: got %v, want no error", tree.Image, err)
	}
	for name, tt := range map[string]struct {
		archive string
		want    api.Code
	}{
		"other content": {strings.Replace(archive.String(), "hello", "hallo", 1), api.Invalid},
		"a part":        {archive.String()[:700], api.BadRequest},
		"nothing":       {"", api.Invalid},
		"a device":      {device.String(), api.Invalid},
	} {
		if _, err := packFiles(out, tree.Image, "amd64", strings.NewReader(tt.archive)); api.CodeOf(err) != tt.want {
			t.Errorf("%s: got %v, want the code %s", name, err, tt.want)
		}
	}
}

// smallBuffer takes 1 MiB at most, since a few bytes of an archive can stand for a large sparse file.
type smallBuffer struct{ written bytes.Buffer }

func (b *smallBuffer) Write(p []byte) (int, error) {
	if b.written.Len()+len(p) > 1<<20 {
		return 0, bytes.ErrTooLarge
	}
	return b.written.Write(p)
}

// FuzzCopyFiles sends a node anything as an archive of files. What it passes on to the engine has the name that it has checked.
func FuzzCopyFiles(f *testing.F) {
	var seed bytes.Buffer
	w := tar.NewWriter(&seed)
	testkit.Must(f, errors.Join(w.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: "html/", Mode: 0o750, Uid: 7}),
		w.WriteHeader(&tar.Header{Typeflag: tar.TypeSymlink, Name: "html/link", Linkname: "a"}), w.Close()))
	f.Add(seed.Bytes())
	f.Fuzz(func(t *testing.T, archive []byte) {
		var copied smallBuffer
		want, err := copyFiles(&copied, bytes.NewReader(archive))
		if err != nil {
			return
		}
		if got, err := copyFiles(new(smallBuffer), &copied.written); got != want || err != nil {
			t.Errorf("the copy is %s, %v; want %s", got, err, want)
		}
	})
}
