package identity

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
)

func TestForgetSparesWhatIsMounted(t *testing.T) {
	d := &Dir{Path: t.TempDir()}
	want := []string{Events + "/deep/nas/k", "tasks/usb/k"}
	for _, name := range append([]string{"secret", Events + "/1", Events + "/deep/nas2/2", "tasks/web/log", Services}, want...) {
		testkit.Must(t, os.MkdirAll(filepath.Dir(d.File(name)), 0o700))
		testkit.Write(t, d.File(name), "content")
	}
	testkit.Must(t, d.forget([]string{Events + "/deep/nas", "tasks", "tasks/usb"}))
	var got []string
	testkit.Must(t, fs.WalkDir(os.DirFS(d.Path), ".", func(name string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() && testkit.Read(t, d.File(name)) == "content" {
			got = append(got, name)
		}
		return err
	}))
	if !slices.Equal(got, want) {
		t.Errorf("got the files %q, want %q", got, want)
	}
}
