package copies_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/peer/carry/erase"
	"github.com/exitae337/orchestergo/peer/copies"
	"github.com/exitae337/orchestergo/scenarios/testkit"
)

func TestCopyWaitsForAPersonIfItsHomeWasMadeAnew(t *testing.T) {
	home, b := newPair(t)
	home.write(t, "db", "rows", "real")
	was := home.update(t, b).At
	testkit.Must(t, errors.Join(os.Rename(home.At("db"), home.At("db")+".gone"), os.Mkdir(home.At("db"), 0o755)))
	home.write(t, "db", "rows", "new")
	_, _ = home.Update(t.Context(), order(b)) // it notices the other directory
	for range 2 {
		if out, _ := home.Update(t.Context(), order(b)); !errors.Is(out.Failed[b.Host.ID()], copies.ErrNewer) || !b.moment(t).Equal(was) {
			t.Fatalf("the update ends with %v, and the copy shows %v; want %v, and %v", out.Failed, b.moment(t), copies.ErrNewer, was)
		}
	}
	b.tenure.Add(1)
	home.update(t, b)
	b.take(t)
	if got := b.read(t, "db", "rows") + " " + b.read(t, "db.aside1", "rows"); got != "new real" {
		t.Errorf("after the decision, the copy and what was set aside have %q, want new and real", got)
	}
}

// A large volume is not doubled for the sake of one file.
func TestOfALargeVolumeOnlyWhatDiffersIsSetAside(t *testing.T) {
	home, b := newPair(t)
	home.write(t, "db", "film", "film")
	testkit.Must(t, os.Truncate(filepath.Join(home.At("db"), "film"), 2<<30))
	home.update(t, b)
	home.write(t, "db", "photo", "last")
	home.demote(t, copies.Demotion{Left: time.Now(), Taken: b.take(t)})
	b.update(t, home)
	if got := home.read(t, "db.aside1", "photo") + " " + home.read(t, "db.aside1", "film"); got != "last none" {
		t.Errorf("set aside were %q, want the photo and no film", got)
	}
}

func TestOnlyAPersonDeletesWholeData(t *testing.T) {
	home, b := newPair(t)
	home.write(t, "db", "rows", "copied")
	home.update(t, b)
	b.write(t, "db", "mine", "by hand")
	testkit.Must(t, b.Delete(t.Context(), "db", 7, erase.Unfinished))
	if got := b.read(t, "db.aside1", "rows") + ", " + b.read(t, "db.aside2", "mine") + ", " + b.read(t, "db", "mine"); got != "copied, by hand, none" {
		t.Errorf("got %q, want the copy and the other data set aside, and the volume gone", got)
	}
}
