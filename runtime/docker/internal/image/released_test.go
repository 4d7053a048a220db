package image

import (
	"path/filepath"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
)

// releasedNotes is the file in which 0.8.0 has noted a standby copy, and an image that it pulled for a task.
const releasedNotes = `{
  "engine": "engine-1",
  "images": [
    {"id": "sha256:aa", "names": ["docker.io/library/redis:7"], "standby": true},
    {"id": "sha256:bb", "names": ["docker.io/library/nginx:1"]}
  ]
}`

func TestStandbyMarksOfAReleaseAreRead(t *testing.T) {
	book := notebook{path: filepath.Join(t.TempDir(), "notes")}
	testkit.Write(t, book.path, releasedNotes)

	var got []note
	testkit.Must(t, book.edit("engine-1", func(notes *notesFile) { got = notes.Images }))
	if len(got) != 2 || got[0].ID != "sha256:aa" || !got[0].Standby || got[1].Standby {
		t.Errorf("got %+v, want two images, of which only sha256:aa is a standby copy", got)
	}
}
