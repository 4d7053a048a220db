package paths_test

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/runtime"
)

// bindEngine is an engine whose only volume is bound to a host directory.
type bindEngine struct {
	runtime.FilesDriver
	dir string
}

func (s bindEngine) VolumeFiles(context.Context, string) (files runtime.VolumeFiles, err error) {
	files.Options = map[string]string{"type": "none", "o": "bind", "device": s.dir}
	files.Dir, err = filepath.EvalSymlinks(s.dir)
	if err != nil {
		return files, runtime.ErrNoDirectory
	}
	return files, nil
}

// The machine has crashed after the first rename of a swap of the directories spare and data.
func TestVolumeIsNotLostInASwap(t *testing.T) {
	for name, find := range map[string]func(t *testing.T, top string){
		"its place is opened": func(t *testing.T, top string) {
			p, err := paths.Open(filepath.Join(top, "data"))
			testkit.Must(t, err)
			testkit.Must(t, p.Close())
		},
		"the engine is asked about a link to it": func(t *testing.T, top string) {
			testkit.Must(t, os.Symlink("data", filepath.Join(top, "link")))
			_, err := paths.Recovering{FilesDriver: bindEngine{dir: filepath.Join(top, "link")}}.VolumeFiles(t.Context(), "data")
			testkit.Must(t, err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			top := t.TempDir()
			for _, dir := range []string{"spare", ".data.orch-swapped"} {
				testkit.Must(t, os.Mkdir(filepath.Join(top, dir), 0o755))
			}
			testkit.Write(t, filepath.Join(top, ".data.orch-swapped/file"), "content")
			testkit.Must(t, os.Symlink("spare", filepath.Join(top, ".data.orch-swap")))
			find(t, top)
			if got := testkit.Read(t, filepath.Join(top, "data/file")); got != "content" {
				t.Errorf("got %q, want %q", got, "content")
			}
		})
	}
}
