package replicate_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/replicate"
)

func TestCopyWaitsForAPersonIfItsHomeWasMadeAnew(t *testing.T) {
	primary, b := newPair(t)
	primary.write(t, "db", "rows", "real")
	was := primary.update(t, b).SnapshotTime
	testkit.Must(t, errors.Join(os.Rename(primary.At("db"), primary.At("db")+".gone"), os.Mkdir(primary.At("db"), 0o755)))
	primary.write(t, "db", "rows", "new")
	_, _ = primary.Update(t.Context(), updateFor(b)) // it notices the other directory
	for range 2 {
		if out, _ := primary.Update(t.Context(), updateFor(b)); !errors.Is(out.Failed[b.Host.ID()], replicate.ErrNewer) ||
			!b.snapshotTime(t).Equal(was) {
			t.Fatalf("the update ends with %v, and the copy shows %v; want %v, and %v",
				out.Failed, b.snapshotTime(t), replicate.ErrNewer, was)
		}
	}
	b.tenure.Add(1)
	primary.update(t, b)
	b.promote(t)
	if got := b.read(t, "db", "rows") + " " + b.read(t, "db.aside1", "rows"); got != "new real" {
		t.Errorf("after the decision, the copy and what was set aside have %q, want new and real", got)
	}
}

// A large volume is not doubled for the sake of one file.
func TestOfALargeVolumeOnlyWhatDiffersIsSetAside(t *testing.T) {
	testkit.NeedHoles(t)
	primary, b := newPair(t)
	primary.write(t, "db", "film", "film")
	testkit.Must(t, os.Truncate(filepath.Join(primary.At("db"), "film"), 2<<30))
	primary.update(t, b)
	primary.write(t, "db", "photo", "last")
	b.promote(t)
	primary.demote(t, replicate.Demotion{TasksLeftAt: time.Now()})
	b.update(t, primary)
	if got := primary.read(t, "db.aside1", "photo") + " " + primary.read(t, "db.aside1", "film"); got != "last none" {
		t.Errorf("set aside were %q, want the photo and no film", got)
	}
}

// A container that is not orch's uses the volume of the old primary, during a move and after it.
func TestWritesAfterAMoveAreSetAside(t *testing.T) {
	primary, b := newPair(t)
	primary.write(t, "db", "rows", "moved")
	primary.write(t, "log", "lines", "moved")
	primary.update(t, b)
	last := updateFor(b)
	last.TasksStopped = true
	primary.SetWriters("other")
	if _, err := primary.Update(t.Context(), last); err == nil || !strings.Contains(err.Error(), "container other is still writing") {
		t.Errorf("the last round ends with %v, want that it names the container", err)
	}
	primary.SetWriters()
	_, err := primary.Update(t.Context(), last)
	testkit.Must(t, err)
	at, err := b.PromoteWith(t.Context(), volumes, replicate.PromoteOptions{Planned: true})
	testkit.Must(t, err)
	b.write(t, "log", "lines", "later")
	primary.write(t, "db", "upload", "late")
	primary.demote(t, replicate.Demotion{TasksLeftAt: at, FinalSnapshotTime: at})
	b.update(t, primary)
	if got := primary.read(t, "db.aside1", "upload") + " " + primary.read(t, "log.aside2", "lines"); got != "late none" {
		t.Errorf("set aside were %q, want the late file, and nothing of the volume that stayed as it was sent", got)
	}
}

func TestCopyBehindOtherDataIsNotCalledCurrent(t *testing.T) {
	primary, b := newPair(t)
	primary.update(t, b)
	b.write(t, "db", "mine", "by hand")
	out, _ := primary.Update(t.Context(), updateFor(b))
	for _, why := range []error{out.Failed[b.Host.ID()], b.CheckPromotable(t.Context(), volumes)} {
		if why == nil || errors.Is(why, replicate.ErrRefused) || !strings.Contains(why.Error(), b.At("db")) {
			t.Errorf("got %v, want an error that names the directory, and keeps the copy listed", why)
		}
	}
}

func TestWholeCopyDoesNotFollowADamagedOne(t *testing.T) {
	nodes := newNodes(t, 3)
	primary, b, c := nodes[0], nodes[1], nodes[2]
	primary.write(t, "db", "rows", "good")
	primary.settle(t, b, c)
	files, err := filepath.Glob(filepath.Join(b.At("db"), "../orch-copy/files/*"))
	testkit.Must(t, errors.Join(err, os.WriteFile(files[0], []byte("bad!"), 0o600)))
	_, err = b.PromoteWith(t.Context(), volumes, replicate.PromoteOptions{AcceptDamage: true})
	testkit.Must(t, err)
	c.tenure.Add(1)
	testkit.Must(t, b.Host.Connect(t.Context(), peer.AddrInfo{ID: c.Host.ID(), Addrs: c.Host.Addrs()}))
	b.update(t, c)
	if got := c.read(t, "db.aside1", "rows"); got != "good" {
		t.Errorf("the whole copy has set aside %q, want its good file", got)
	}
}

func TestOnlyAPersonDeletesWholeData(t *testing.T) {
	primary, b := newPair(t)
	primary.write(t, "db", "rows", "copied")
	primary.update(t, b)
	b.write(t, "db", "mine", "by hand")
	testkit.Must(t, b.Delete(t.Context(), "db", 7, erase.Unfinished))
	got := b.read(t, "db.aside1", "rows") + ", " + b.read(t, "db.aside2", "mine") + ", " + b.read(t, "db", "mine")
	if got != "copied, by hand, none" {
		t.Errorf("got %q, want the copy and the other data set aside, and the volume gone", got)
	}
}
