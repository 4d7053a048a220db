package dirsync_test

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirtest"
)

const fileSize = 128 << 10

// newFile returns a pair with one file that is old enough for a round to trust its ctime, and the file's path.
func newFile(t *testing.T) (*pair, string) {
	p := newPair(t)
	name := filepath.Join(p.at, "file")
	testkit.Write(t, name, strings.Repeat("x", fileSize))
	dirtest.Age()
	if p.source.CtimeUnreliable() {
		t.Skip("the times of files prove nothing on this file system")
	}
	return p, name
}

func TestWriteLandsLate(t *testing.T) {
	for name, next := range map[string]func(*pair){
		"the last round":         func(p *pair) { p.round(true) },
		"a thorough round":       func(p *pair) { p.source.Thorough = true; p.round(false) },
		"a round a minute later": func(p *pair) { dirsync.AdvanceClocks(p, time.Minute); p.round(false) },
	} {
		t.Run(name, func(t *testing.T) {
			p, name := newFile(t)
			land := dirtest.LateWrite(t, name)
			p.round(false)
			land()
			next(p)
			p.equal()
		})
	}
}

func TestWhatIsReadAgain(t *testing.T) {
	const day = 24 * time.Hour
	first := func(p *pair) { p.round(false) }
	for _, c := range []struct {
		name   string
		before func(*pair)
		want   int64 // bytes that the last round reads
	}{
		{"read at once", first, fileSize},
		{"read again too early", func(p *pair) { first(p); dirsync.AdvanceClocks(p, 30*time.Second); p.round(false) }, fileSize},
		{"a minute without a read", func(p *pair) { first(p); dirsync.AdvanceClocks(p, time.Minute) }, fileSize},
		{"read again after a minute", func(p *pair) { first(p); dirsync.AdvanceClocks(p, time.Minute); p.round(false) }, 0},
		{"old at first sight", func(p *pair) { dirsync.AdvanceClocks(p, day); first(p) }, 0},
		{"old by a clock that was just set", func(p *pair) {
			dirsync.AdvanceClocks(p, time.Minute)
			dirsync.SetClock(p, day)
			first(p)
		}, fileSize},
		{"clock set between two reads", func(p *pair) { first(p); dirsync.SetClock(p, day); p.round(false) }, fileSize},
	} {
		t.Run(c.name, func(t *testing.T) {
			p, _ := newFile(t)
			c.before(p)
			if got := p.round(true).Read; got != c.want {
				t.Errorf("the last round has read %d bytes, want %d", got, c.want)
			}
		})
	}
}

func TestPauseLeavesUnsettledFilesAlone(t *testing.T) {
	p, _ := newFile(t)
	p.round(false)
	if r, err := p.source.PausedRound(nil, p.target.Apply); r.Read != 0 || err != nil {
		t.Errorf("got %d bytes read, %v, want none", r.Read, err)
	}
}

// On ext4 with small inodes, two changes in one second leave the same times.
func TestWholeSeconds(t *testing.T) {
	p := newPairAt(t, dirtest.Disk(t, "mkfs.ext4", "-q", "-I", "128"))
	name := filepath.Join(p.at, "file")
	change := func(content string) unix.Timespec {
		writeAt(t, name, content, 0)
		testkit.Must(t, unix.Setxattr(name, "user.a", []byte(content), 0))
		var st unix.Stat_t
		testkit.Must(t, unix.Stat(name, &st))
		return st.Ctim
	}
	for same := false; !same; { // until no new second has begun in between
		before := change("old")
		dirtest.Age()
		p.round(false)
		same = change("new") == before
		_, err := p.source.PausedRound(nil, p.target.Apply)
		testkit.Must(t, err)
		p.equal()
	}
}
