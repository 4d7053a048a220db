package aside_test

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/aside"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/peer/volumes/volumetest"
)

// When the final Record fails, the data are already in the new volume. So Put must not fail, and has to try that Record even if its
// context has ended.
func TestLastRecordOfPut(t *testing.T) {
	cases := map[string]error{"contains the rows": nil, "could not be marked as complete: the disk is full": errors.New("the disk is full")}
	for want, failure := range cases {
		e := volumetest.NewEngine(t)
		_, err := e.MakeVolume(t.Context(), api.Volume{Source: "db"}, 1)
		testkit.Must(t, err)
		testkit.Write(t, filepath.Join(e.At("db"), "rows"), "1")
		p, err := paths.Open(e.At("db"))
		testkit.Must(t, err)
		k, event := e.Saver(), ""
		k.Notify = func(_ string, _ api.EventType, text string) { event = text }
		k.Record = func(ctx context.Context, r aside.Record) error {
			if r.Filled && failure != nil {
				return failure
			}
			return ctx.Err()
		}
		ctx, cancel := context.WithCancel(t.Context())
		err = k.Put(ctx, "db", p, "the rows", func(to *paths.Parent) error {
			cancel()
			return to.Swap(p, p.Data)
		})
		if err := errors.Join(err, p.Close()); err != nil || !strings.HasSuffix(event, want) {
			t.Errorf("got %v and the event %q, want no error, and %q at its end", err, event, want)
		}
	}
}
