package dirsync_test

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirtest"
	"github.com/exitae337/orchestergo/peer/volumes/internal/watch"
)

// watched runs a round, calls between, and then runs a paused round that rescans only what the kernel reports and the files that this
// process has open. The first round runs inside during.
func (p *pair) watched(during func(round func()), between func()) {
	p.Helper()
	w, err := watch.Start(openRoot(p, p.at))
	if err != nil {
		p.Skipf("the kernel reports nothing: %v", err)
	}
	defer w.Close()
	during(func() { p.round(false) })
	between()
	testkit.Must(p, errors.Join(w.Report().AddOpen([]int{os.Getpid()}, 1e6), w.Collect()))
	_, err = p.source.PausedRound(w.Report(), p.target.Apply)
	testkit.Must(p, err)
}

func quietly(round func()) { dirtest.Age(); round() }

// A tree and a directory beside it are changed at random. Files and directories also leave the tree, come back, and have links
// outside. The disk is one of its own, so that no other test floods the reports.
func TestReportedChanges(t *testing.T) {
	testkit.Long(t)
	disk := dirtest.Disk(t, "mkfs.ext4", "-q")
	for seed := range uint64(6) {
		top, rng := filepath.Join(disk, strconv.FormatUint(seed, 10)), rand.New(rand.NewPCG(seed, 0))
		in, out := filepath.Join(top, "in"), filepath.Join(top, "out")
		testkit.Must(t, errors.Join(os.MkdirAll(in, 0o700), os.Mkdir(out, 0o700)))
		p := newPairAt(t, in)
		mutate := func() {
			for range rng.IntN(60) {
				ends := []string{filepath.Join(in, string('a'+rune(rng.IntN(4)))), filepath.Join(out, string('a'+rune(rng.IntN(4))))}
				switch i := rng.IntN(2); rng.IntN(10) {
				case 0:
					_ = os.Rename(ends[i], ends[1-i])
				case 1:
					_ = os.Link(ends[i], ends[1-i])
				case 2, 3:
					dirtest.Mutate(out, rng)
				default:
					dirtest.Mutate(in, rng)
				}
			}
		}
		for i := range 12 {
			mutate()
			if i%2 == 0 {
				p.watched(func(round func()) { mutateDuring(in, rng, round) }, mutate)
			} else {
				p.watched(func(round func()) { round() }, mutate)
			}
			testkit.Must(t, os.RemoveAll(out)) // else the numbers of links would differ
			testkit.Must(t, os.Mkdir(out, 0o700))
			p.equal()
			if t.Failed() {
				t.Fatalf("seed %d, pause %d", seed, i)
			}
		}
	}
}

func TestChangesThatAreEasilyMissed(t *testing.T) {
	disk := dirtest.Disk(t, "mkfs.ext4", "-q")
	mapped := func(t *testing.T, name string) []byte {
		f, err := os.OpenFile(name, os.O_RDWR, 0)
		testkit.Must(t, err)
		defer f.Close()
		b, err := unix.Mmap(int(f.Fd()), 0, 3, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
		testkit.Must(t, err)
		return b
	}
	// Each case sets up before the watch begins, and returns the function that makes the change.
	for name, prepare := range map[string]func(t *testing.T, file string) func(){
		"a mapping without a descriptor": func(t *testing.T, file string) func() {
			b := mapped(t, file)
			t.Cleanup(func() { _ = unix.Munmap(b) })
			return func() { copy(b, "new") }
		},
		"a mapping that has ended": func(t *testing.T, file string) func() {
			b := mapped(t, file)
			return func() { copy(b, "new"); testkit.Must(t, unix.Munmap(b)) }
		},
		"a link that came and went with its directory": func(t *testing.T, file string) func() {
			return func() {
				testkit.Must(t, errors.Join(os.Mkdir(file+".d", 0o700), os.Link(file, file+".d/link")))
				writeAt(t, file+".d/link", "new", 0)
				testkit.Must(t, os.RemoveAll(file+".d"))
			}
		},
		"a file in a directory that was renamed": func(t *testing.T, file string) func() {
			return func() {
				writeAt(t, file, "new", 0)
				testkit.Must(t, os.Rename(filepath.Dir(file), filepath.Dir(file)+".2"))
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(disk, name, "a/file")
			testkit.Must(t, os.MkdirAll(filepath.Dir(file), 0o700))
			testkit.Write(t, file, "old")
			p := newPairAt(t, filepath.Join(disk, name))
			p.watched(quietly, prepare(t, file))
			p.equal()
		})
	}
}

func TestPauseLooksOnlyAtWhatIsReported(t *testing.T) {
	p, name := newFile(t)
	p.round(false)
	writeAt(t, name, "new", 0)
	want := dirsync.Round{Size: fileSize, Allocated: fileSize, Unchanged: true}
	if got, err := p.source.PausedRound(&watch.Report{}, p.target.Apply); got != want || err != nil {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}
}
