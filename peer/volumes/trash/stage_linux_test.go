package trash

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/internal/ancestry"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/disk"
)

// A second agent opens the bin in the middle of a replacement, and so finds what a power cut would leave.
func TestCrashInAReplacement(t *testing.T) {
	for _, tt := range []struct{ at, wantInVolume, wantInTrash string }{
		{"fill", "old", ""},
		{"install", "old", ""},
		{"swapped", "new", "old"},
	} {
		t.Run(tt.at, func(t *testing.T) {
			withNode(t, func(n *node) {
				files := runtime.VolumeFiles{Dir: filepath.Join(n.engine, "db", Data)}
				testkit.Must(n.t, os.MkdirAll(files.Dir, 0o755))
				testkit.Write(n.t, filepath.Join(files.Dir, "rows"), "old")
				volume, err := paths.Open(files.Dir)
				testkit.Must(n.t, err)
				defer volume.Close()
				snapshot := time.Now()
				testkit.Must(n.t, ancestry.SaveTimeline(volume, ancestry.Timeline{}.Extend(snapshot)))

				errCrashed := errors.New("crashed")
				crashAt := func(step string) error {
					if step != tt.at {
						return nil
					}

					var inTrash []byte
					for _, entry := range n.open().List() {
						inTrash, _ = os.ReadFile(entry.Path(Data + "/rows"))
					}
					inVolume, _ := os.ReadFile(filepath.Join(files.Dir, "rows"))
					if string(inVolume) != tt.wantInVolume || string(inTrash) != tt.wantInTrash {
						n.t.Errorf("got %q in the volume and %q in the trash, want %q and %q",
							inVolume, inTrash, tt.wantInVolume, tt.wantInTrash)
					}
					if timeline, err := ancestry.LoadTimeline(volume); !timeline.Has(snapshot) {
						n.t.Errorf("got the timeline %v (%v), want it to have the snapshot of the copies", timeline, err)
					}
					n.wantAfter(time.Minute, map[string]string{"old": "db"}[tt.wantInTrash])
					return errCrashed
				}

				bin := n.open()
				err = bin.Stage(Entry{Name: Name("db", "engine", time.Now()), Volume: "db"}, files,
					func(root *os.Root) error {
						return errors.Join(root.WriteFile("rows", []byte("new"), 0o600), crashAt("fill"))
					},
					func(entry *Entry) error {
						if err := crashAt("install"); err != nil {
							return err
						}
						_, err := bin.Replace(entry, files)
						return errors.Join(err, crashAt("swapped"))
					})
				if !errors.Is(err, errCrashed) {
					n.t.Errorf("got %v, want %v", err, errCrashed)
				}
			})
		})
	}
}

func TestBudget(t *testing.T) {
	for name, tt := range map[string]struct {
		room  disk.Room
		bytes int64
		want  error
	}{
		"down to a tenth":        {smallDisk(3048), 1000 * mib, nil},
		"below a tenth":          {smallDisk(3048), 1001 * mib, ErrNoSpace},
		"2 GiB on a large disk":  {disk.Room{Size: 1 << 40, Free: 3 << 30}, 1 << 30, nil},
		"few inodes":             {disk.Room{Size: 100, Free: 90, Inodes: 1000, FreeInodes: 9}, 1, ErrNoSpace},
		"a disk of unknown size": {disk.Room{}, 1 << 40, nil},
	} {
		budget := Budget{room: func() (disk.Room, error) { return tt.room, nil }}
		if got := budget.Reserve(tt.bytes); !errors.Is(got, tt.want) {
			t.Errorf("%s: got %v, want %v", name, got, tt.want)
		}
	}
}

func TestReplacedDataOutlastsALowDiskForAnHour(t *testing.T) {
	for name, tt := range map[string]struct {
		age  time.Duration
		free int64
		want int
	}{
		"just replaced":   {0, 1024, -1},
		"an hour later":   {time.Hour, 3000, 0},
		"a critical disk": {0, 1023, 0},
	} {
		entries := []Entry{{Size: 5000 * mib, Staged: "1", Age: tt.age}}
		if got := nextToEvict(entries, smallDisk(tt.free)); got != tt.want {
			t.Errorf("%s: got %d, want %d", name, got, tt.want)
		}
	}
}
