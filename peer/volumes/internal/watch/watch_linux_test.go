package watch

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirtest"
)

// start watches a new file system, and returns its root.
func start(t *testing.T) (*Watcher, string) {
	t.Helper()
	dir := dirtest.Disk(t, "mkfs.ext4", "-q")
	root, err := os.OpenRoot(dir)
	testkit.Must(t, err)
	defer root.Close()
	w, err := Start(root)
	if err != nil {
		t.Skipf("the kernel reports nothing: %v", err)
	}
	t.Cleanup(w.Close)
	return w, dir
}

func fileAt(t *testing.T, name string) File {
	t.Helper()
	f, err := identify(unix.AT_FDCWD, name)
	testkit.Must(t, err)
	return f
}

func TestReport(t *testing.T) {
	w, dir := start(t)
	testkit.Write(t, filepath.Join(dir, "stays"), "content")
	testkit.Write(t, filepath.Join(dir, "goes"), "content")
	testkit.Must(t, os.Remove(filepath.Join(dir, "goes")))
	testkit.Must(t, w.Collect())
	got, top := w.Report(), fileAt(t, dir)
	if len(got.Files) != 2 || !got.Files[top] || !got.Files[fileAt(t, filepath.Join(dir, "stays"))] {
		t.Errorf("files: got %v, want the directory and the file that stays", got.Files)
	}
	if len(got.Names) != 2 || !got.Names[Name{top, "stays"}] || !got.Names[Name{top, "goes"}] {
		t.Errorf("names: got %v, want stays and goes", got.Names)
	}
}

func TestOverflow(t *testing.T) {
	w, dir := start(t)
	most := 16384 // before Linux 5.13
	if b, err := os.ReadFile("/proc/sys/fs/fanotify/max_queued_events"); err == nil {
		most, _ = strconv.Atoi(strings.TrimSpace(string(b)))
	}
	if most > 50_000 {
		t.Skipf("the kernel keeps %d events", most)
	}
	file := filepath.Join(dir, "file")
	testkit.Write(t, file, "")
	for i := range most {
		testkit.Must(t, os.Link(file, file+strconv.Itoa(i)))
	}
	for range 2 {
		if got := w.Collect(); !errors.Is(got, ErrOverflow) {
			t.Errorf("got %v, want %v", got, ErrOverflow)
		}
	}
}

func TestOpenFiles(t *testing.T) {
	f, err := os.Create(filepath.Join(t.TempDir(), "open"))
	testkit.Must(t, err)
	defer f.Close()
	const nobody = 1 << 30 // above the largest process ID
	r := Report{Files: map[File]bool{}}
	if err := r.AddOpen([]int{nobody, os.Getpid()}, 1e6); err != nil || !r.Files[fileAt(t, f.Name())] {
		t.Errorf("got %v, %v, want the open file among them", r.Files, err)
	}
	if got := r.AddOpen([]int{os.Getpid()}, 1); !errors.Is(got, ErrOverflow) {
		t.Errorf("with more open files than are of use: got %v, want %v", got, ErrOverflow)
	}
}

func FuzzDecode(f *testing.F) {
	event, order := make([]byte, 56), binary.NativeEndian
	order.PutUint32(event, 56)
	order.PutUint16(event[6:], 24)
	order.PutUint16(event[26:], 32)
	order.PutUint32(event[36:], 8)
	event[4], event[24], event[52] = unix.FANOTIFY_METADATA_VERSION, unix.FAN_EVENT_INFO_TYPE_DFID_NAME, 'a'
	f.Add(event)
	f.Fuzz(func(t *testing.T, events []byte) {
		_ = decode(events, func(h handle, base string) error {
			if h.bytes == "" || strings.Contains(base, "\x00") {
				t.Errorf("got the handle %q with the name %q", h.bytes, base)
			}
			return nil
		})
	})
}
