package dirsync_test

import (
	"bytes"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirtest"
)

// A write sets the times of a file when it begins. A round that scans during the write finds the final times, but not the final size. A
// test cannot hold a write up, so it makes two, and has the source remember the times of the second.
func TestWriteUnderWay(t *testing.T) {
	p := newPair(t)
	f, err := os.Create(filepath.Join(p.at, "log"))
	testkit.Must(t, err)
	defer f.Close()
	write := func() {
		_, err := f.Write(bytes.Repeat([]byte("line"), 5000))
		testkit.Must(t, err)
		dirtest.Age()
	}
	write()
	p.round(false)
	write()
	testkit.Must(t, p.source.RememberTimes("log", f))
	p.round(false)
	p.equal()
	p.round(true)
	p.equal()
}

// A round scans a file as soon as a long write to it has begun.
func TestLongWrite(t *testing.T) {
	p := newPair(t)
	name := filepath.Join(p.at, "log")
	f, err := os.Create(name)
	testkit.Must(t, err)
	defer f.Close()
	var writing sync.WaitGroup
	var over atomic.Bool
	writing.Go(func() {
		defer over.Store(true)
		if _, err := f.Write(bytes.Repeat([]byte("line"), 8<<20)); err != nil {
			t.Error(err)
		}
	})
	for size := int64(0); size == 0 && !over.Load(); {
		info, err := os.Stat(name)
		testkit.Must(t, err)
		size = info.Size()
	}
	ended := sync.OnceFunc(func() { writing.Wait(); dirtest.Age() })
	p.source.Progress = func(dirsync.Round) error { ended(); return nil }
	p.round(false)
	p.round(true)
	p.equal()
}

// A file has several hard links, and another size each time that a round scans one of them.
func TestLinksOfBusyFile(t *testing.T) {
	p := newPair(t)
	f, err := os.Create(filepath.Join(p.at, "a"))
	testkit.Must(t, err)
	defer f.Close()
	for _, name := range []string{"b", "c", "d"} {
		testkit.Must(t, os.Link(f.Name(), filepath.Join(p.at, name)))
	}
	var writing sync.WaitGroup
	var stop atomic.Bool
	writing.Go(func() {
		for i := int64(0); !stop.Load(); i++ {
			_, _ = f.WriteAt([]byte("row"), 100_000)
			_ = f.Truncate(i % 9 * 10_000)
		}
	})
	defer writing.Wait()
	defer stop.Store(true)
	for range 100 {
		p.round(false)
	}
	stop.Store(true)
	writing.Wait()
	p.round(true)
	p.equal()
}

// A file is cut in the middle of a block, and is renamed before the round can read it. Then it gets its old content back.
func TestCutAndWrittenAgain(t *testing.T) {
	p := newPair(t)
	name, renamed, content := filepath.Join(p.at, "a"), filepath.Join(p.at, "b"), bytes.Repeat([]byte("x"), 8<<10)
	testkit.Write(t, name, content)
	p.round(true)
	testkit.Must(t, os.Truncate(name, 100))
	rename := sync.OnceValue(func() error { return os.Rename(name, renamed) })
	p.source.Progress = func(dirsync.Round) error { return rename() }
	p.round(false)
	testkit.Write(t, renamed, content)
	p.round(true)
	p.equal()
}
