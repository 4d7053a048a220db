package compose_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

// A mount point cannot be renamed, so no copy could take its place. Here a link leads to one that every Linux has, since a test
// may not mount anything.
func TestMountPointDoesNotMove(t *testing.T) {
	const named = "\nvolumes:\n  v: {driver_opts: {type: none, o: bind, device: DIR/disk}"
	for _, tt := range []struct {
		name, service string
		refused       bool
	}{
		{"a mount point", `x-orch-copies: 1, volumes: ["./disk:/data"]}`, true},
		{"that is only to move", `x-orch-copies: 0, volumes: ["./disk:/data"]}`, true},
		{"for which a volume with copies stands", `volumes: ["v:/data"]}` + named + ", x-orch-copies: 1}", true},
		{"for which a volume of a service with copies stands", `x-orch-copies: 1, volumes: ["v:/data"]}` + named + "}", true},
		{"without copies", `volumes: ["./disk:/data", "v:/more"]}` + named + "}", false},
		{"a directory below it", `x-orch-copies: 1, volumes: ["./disk/data:/data"]}`, false},
		{"a link to a plain directory", `x-orch-copies: 1, volumes: ["./link:/data"]}`, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			testkit.Must(t, os.Symlink("/dev/pts", filepath.Join(dir, "disk")))
			testkit.Must(t, os.Symlink(t.TempDir(), filepath.Join(dir, "link")))
			put(t, filepath.Join(dir, "compose.yaml"), "services:\n  db: {image: db, "+strings.ReplaceAll(tt.service, "DIR", dir)+"\n",
				0o644)
			got := compose.Make(read(t, dir, compose.Source{})).Refused()
			if want := "that instead: " + dir + "/disk/data"; tt.refused && (len(got) != 1 || !strings.Contains(fmt.Sprint(got), want)) {
				t.Errorf("refused: %v, want only %q", got, want)
			}
			if !tt.refused && len(got) > 0 {
				t.Errorf("refused: %v, want nothing", got)
			}
		})
	}
}
