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
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/scenarios/testkit"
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
