package replicate_test

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/replicate"
	"github.com/exitae337/orchestergo/runtime/util/disk"
)

// exporterOf returns an exporter on a disk of 1 TiB with so many bytes free.
func exporterOf(n *node, markers string, free int64) *replicate.Exporter {
	roomAt := func(string) (disk.Room, error) { return disk.Room{Size: 1 << 40, Free: free}, nil }
	return replicate.NewExporter(n.Replicator, markers, roomAt)
}

// A download collects an archive, and calls begin before the first byte.
type download struct {
	archive bytes.Buffer
	begin   func()
}

func (d *download) Write(p []byte) (int, error) {
	if d.archive.Len() == 0 && d.begin != nil {
		d.begin()
	}
	return d.archive.Write(p)
}

// read returns a file of the archive, or the reason why it cannot be unpacked.
func (d *download) read(t *testing.T, name string) (string, error) {
	t.Helper()
	root, err := os.OpenRoot(t.TempDir())
	testkit.Must(t, err)
	defer root.Close()
	if err := dirsync.ReadArchive(&d.archive, root, dirsync.Destination{}, func(int64) error { return nil }); err != nil {
		return "", err
	}
	content, err := root.ReadFile(name)
	return string(content), err
}

func temporaryCopies(t *testing.T, n *node) []string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(filepath.Dir(n.At("db")), "*orch-export-*"))
	testkit.Must(t, err)
	return found
}

func TestExportInUseHoldsUpNobody(t *testing.T) {
	primary, b := newPair(t)
	primary.SetWriters("pg")
	primary.write(t, "db", "rows", "before")

	out := &download{begin: func() {
		if primary.holding || primary.frozen != 1 {
			t.Errorf("at the first byte: frozen %d times, and now: %t; want once, and not now", primary.frozen, primary.holding)
		}
		primary.write(t, "db", "rows", "after")
		primary.update(t, b)
	}}
	testkit.Must(t, exporterOf(primary, t.TempDir(), 1<<30).Volume(t.Context(), "db", time.Minute, out))

	if got, err := out.read(t, "rows"); got != "before" {
		t.Errorf("got %q, %v, want the content at the pause", got, err)
	}
	if got := temporaryCopies(t, primary); got != nil {
		t.Errorf("got the leftovers %v, want none", got)
	}
}

func TestExportFailsIfATaskStarts(t *testing.T) {
	primary := newNodes(t, 1)[0]
	primary.write(t, "db", "large", string(make([]byte, 1<<20)))

	out := &download{begin: func() { primary.SetWriters("pg") }}
	err := exporterOf(primary, t.TempDir(), 0).Volume(t.Context(), "db", time.Minute, out)
	if !errors.Is(err, dirsync.ErrChanged) {
		t.Errorf("got %v, want %v", err, dirsync.ErrChanged)
	}
	if _, err := out.read(t, "large"); !errors.Is(err, dirsync.ErrBadArchive) {
		t.Errorf("unpacking what has arrived: got %v, want %v", err, dirsync.ErrBadArchive)
	}
}

func TestExportRefusals(t *testing.T) {
	primary := newNodes(t, 1)[0]
	primary.SetWriters("pg")
	primary.write(t, "db", "large", string(make([]byte, 2<<20)))

	for _, tt := range []struct {
		free     int64
		maxPause time.Duration
		want     api.Code
	}{{257 << 20, time.Minute, api.NoSpace}, {1 << 30, time.Nanosecond, api.VolumeInUse}} {
		var out bytes.Buffer
		err := exporterOf(primary, t.TempDir(), tt.free).Volume(t.Context(), "db", tt.maxPause, &out)
		if api.CodeOf(err) != tt.want || out.Len() > 0 || temporaryCopies(t, primary) != nil {
			t.Errorf("got %v, %d bytes and the leftovers %v, want only %s", err, out.Len(), temporaryCopies(t, primary), tt.want)
		}
	}
}

func TestExportSnapshot(t *testing.T) {
	primary, b := newPair(t)
	times := map[string]time.Time{}
	for _, content := range []string{"first", "second"} {
		primary.write(t, "db", "rows", content)
		times[content] = primary.update(t, b).SnapshotTime
	}
	primary.settle(t, b)

	for want, at := range times {
		out := &download{}
		testkit.Must(t, exporterOf(b, t.TempDir(), 1<<30).SnapshotOf(t.Context(), "db", at, out))
		if got, err := out.read(t, "rows"); got != want {
			t.Errorf("got %q, %v, want %q", got, err, want)
		}
	}
	err := exporterOf(b, t.TempDir(), 0).SnapshotOf(t.Context(), "db", times["first"], io.Discard)
	if api.CodeOf(err) != api.NoSpace || temporaryCopies(t, b) != nil {
		t.Errorf("on a full disk: got %v and the leftovers %v, want only %s", err, temporaryCopies(t, b), api.NoSpace)
	}
}

func TestNextAgentRemovesTheTemporaryCopy(t *testing.T) {
	primary := newNodes(t, 1)[0]
	primary.SetWriters("pg")
	markers := t.TempDir()

	out := &download{begin: func() {
		before := len(temporaryCopies(t, primary))
		exporterOf(primary, markers, 0).RemoveLeftovers()
		if after := len(temporaryCopies(t, primary)); before != 1 || after != 0 {
			t.Errorf("got %d temporary copies and then %d, want 1 and 0", before, after)
		}
	}}
	testkit.Must(t, exporterOf(primary, markers, 1<<30).Volume(t.Context(), "db", time.Minute, out))
}
