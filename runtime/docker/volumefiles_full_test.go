package docker_test

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/docker"
)

// An engine whose disk is full cannot make the volume by which the agent finds out whether it sees volumes. One that is there
// serves too, so that it can be removed, unless its directory belongs to another engine.
func TestVolumeFilesOnAFullDisk(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root sees the files of volumes")
	}
	dir := filepath.Join(t.TempDir(), "_data")
	testkit.Must(t, os.Mkdir(dir, 0o700))
	var stat unix.Stat_t
	testkit.Must(t, unix.Stat(dir, &stat))
	for earlier, seen := range map[time.Duration]bool{0: true, time.Hour: false} {
		volume := fmt.Sprintf(`{"Name":"fill","Driver":"local","Mountpoint":%q,"CreatedAt":%q}`,
			dir, time.Unix(stat.Ctim.Unix()).Add(-earlier).Format(time.RFC3339))
		full := func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Api-Version", "1.41")
			answer := `{"NCPU":2}`
			switch path := r.URL.Path; {
			case strings.HasSuffix(path, "/volumes/create"):
				http.Error(w, "mkdir: no space left on device", http.StatusInternalServerError)
				return
			case strings.HasSuffix(path, "/volumes"):
				answer = `{"Volumes":[` + volume + `]}`
			case strings.HasSuffix(path, "/volumes/fill"):
				answer = volume
			case strings.HasSuffix(path, "/containers/json"):
				answer = "[]"
			}
			_, _ = io.WriteString(w, answer)
		}
		inMemory(t, full, func(t *testing.T, d *docker.Driver) {
			if got, err := d.VolumeFiles(t.Context(), "fill"); (err == nil && got.Dir == dir) != seen {
				t.Errorf("made %s before the directory: got %q, %v; want that it is seen: %v", earlier, got.Dir, err, seen)
			}
		})
	}
}
