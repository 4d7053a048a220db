package migrate_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/migrate"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
)

func TestMoveBackReplacesOnlySupersededData(t *testing.T) {
	for name, c := range map[string]struct {
		between func(t *testing.T, a, b *node)
		aside   string
	}{
		"unchanged":       {func(*testing.T, *node, *node) {}, ""},
		"written to here": {func(t *testing.T, a, _ *node) { a.write(t, "late", "x") }, "late=x rows=old"},
		"it was stored without a lineage": {func(t *testing.T, _, b *node) {
			testkit.Must(t, os.Remove(filepath.Join(filepath.Dir(b.At("db")), string(paths.LineageFile))))
		}, "rows=old"},
		"its directory was replaced there": {func(t *testing.T, _, b *node) {
			testkit.Must(t, os.Rename(b.At("db"), b.At("db")+".bak"))
			b.make(t)
		}, "rows=old"},
	} {
		t.Run(name, func(t *testing.T) {
			a, b := newPair(t)
			a.write(t, "rows", "old")
			_, err := a.migrate(t.Context(), b, func() {})
			testkit.Must(t, err)
			c.between(t, a, b)
			b.write(t, "rows", "new")

			back, err := b.Begin(t.Context(), a.Host.ID(), migrate.Volume{Name: "db", Incarnation: 7, Outdated: true})
			testkit.Must(t, err)
			defer back.Close()
			testkit.Must(t, back.Finish(t.Context()))

			aside, _ := a.readOnce("db.aside1") // there may be no such volume
			if got := a.read(t); got != "rows=new" || aside != c.aside {
				t.Errorf("got %q, and %q set aside; want %q, and %q", got, aside, "rows=new", c.aside)
			}
		})
	}
}
