package backup

import (
	"bytes"
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
)

func TestReleasesAreRestoredWithoutTheLock(t *testing.T) {
	key, stamp := record.ProjectKey{Project: "shop", ID: "1"}, record.Writer("w").FirstStamp(1)
	for value, want := range map[record.Value]bool{
		&record.ProjectRelease{Key: key, Number: 14, Stamp: stamp}:      true,
		&record.ReleasedJob{Key: key, Spec: api.NewJob(), Stamp: stamp}: true,
		&record.ProjectLock{Project: "shop", Stamp: stamp}:              false,
	} {
		old, err := value.Record(then)
		testkit.Must(t, err)
		b := &Backup{Time: then, Tokens: []string{oldKey.Token()}, Records: []gossip.Record{old}}
		recs, report, err := Rebuild(b, Founder{Node: founder, Seal: newKey.Seal, Now: now})
		testkit.Must(t, err)
		got := slices.ContainsFunc(recs, func(r gossip.Record) bool { return r.Key == old.Key && bytes.Equal(r.Value, old.Value) })
		if got != want || len(report.LeftOut) > 0 {
			t.Errorf("%s is restored: got %t and the warnings %q, want %t and none", old.Key, got, report.LeftOut, want)
		}
	}
}
