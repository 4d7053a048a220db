package backup

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
)

func TestSaveKeepsANewerBackup(t *testing.T) {
	type edits []func(*Backup)
	change := func(key string, do func(*gossip.Record)) func(*Backup) {
		return func(b *Backup) {
			do(&b.Records[slices.IndexFunc(b.Records, func(r gossip.Record) bool { return r.Key == key })])
		}
	}
	drop := func(prefix string) func(*Backup) {
		return func(b *Backup) {
			b.Records = slices.DeleteFunc(b.Records, func(r gossip.Record) bool { return strings.HasPrefix(r.Key, prefix) })
		}
	}
	floor := func(after time.Duration) func(*Backup) {
		ms := then.Add(after).UnixMilli()
		return func(b *Backup) { b.Floor = &ms }
	}
	twoDaysLater := func(b *Backup) { b.Time = now }
	update := func(r *gossip.Record) { r.Stamp.Minor++ }
	remove := func(r *gossip.Record) {
		update(r)
		r.Removed = true
	}
	run := change("j/nightly", func(r *gossip.Record) {
		j, err := record.DecodeJob(*r, time.LoadLocation)
		testkit.Must(t, err)
		j.Timer.BasedOn = j.Stamp
		j.Stamp.Major++
		*r, err = j.Record(now)
		testkit.Must(t, err)
	})
	const secret = "s/password"
	for name, tt := range map[string]struct {
		file, node edits
		want       string
	}{
		"the same":                      {},
		"updated since":                 {node: edits{change(secret, update)}},
		"removed since":                 {node: edits{change(secret, remove)}},
		"removed and forgotten":         {node: edits{drop(secret), floor(time.Hour), twoDaysLater}},
		"forgotten, without a floor":    {node: edits{drop(secret), twoDaysLater}},
		"a tombstone has expired":       {node: edits{drop("j/gone")}},
		"tasks differ":                  {node: edits{drop("a/")}},
		"a run is missed":               {file: edits{run}},
		"never seen":                    {node: edits{drop(secret), floor(-time.Hour), twoDaysLater}, want: "secret password"},
		"never seen, without a floor":   {node: edits{drop(secret)}, want: "secret password"},
		"a volume was never seen":       {node: edits{drop("v/pgdata")}, want: "volume pgdata"},
		"a removal is missed":           {file: edits{change("j/web", remove)}, want: "job web"},
		"each has what the other lacks": {edits{change(secret, update)}, edits{change("j/web", update)}, "secret password"},
		"a run hides a missed update":   {edits{change("j/nightly", update)}, edits{run}, "job nightly"},
	} {
		edited := func(all edits) *Backup {
			b := example(t)
			for _, edit := range all {
				edit(b)
			}
			return b
		}
		path := filepath.Join(testkit.MemoryDir(t), "file")
		old := string(encoded(t, edited(tt.file), "sesame"))
		testkit.Write(t, path, old)
		_, err := Save(path, edited(tt.node), "sesame", false)
		newer := &NewerError{}
		if !errors.As(err, &newer) {
			testkit.Must(t, err)
		}
		kept := testkit.Read(t, path) == old
		if got := strings.Join(newer.Missed, ", "); got != tt.want || kept != (tt.want != "") {
			t.Errorf("%s: got %q missed and kept %t, want %q", name, got, kept, tt.want)
		}
		if _, err := Save(path, edited(tt.node), "sesame", true); err != nil || testkit.Read(t, path) == old {
			t.Errorf("%s, by force: got %v, want the file replaced", name, err)
		}
	}
}
