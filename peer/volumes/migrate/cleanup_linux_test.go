package migrate

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/peer/volumes/volumetest"
	"github.com/exitae337/orchestergo/runtime"
)

// observedEngine is an engine that signals when it is asked for a volume.
type observedEngine struct {
	*volumetest.Engine
	tell func()
}

func (a observedEngine) VolumeFiles(ctx context.Context, name string) (runtime.VolumeFiles, error) {
	a.tell()
	return a.Engine.VolumeFiles(ctx, name)
}

func TestUnfinishedCopyGoesInItsTurnAndIsNotForgotten(t *testing.T) {
	e, locks := volumetest.NewEngine(t), &paths.Locks{}
	c := &Migrator{Config{Dir: t.TempDir(), Locks: locks, Log: testkit.Quiet(), Engine: observedEngine{e, func() {
		if !locks.IsLocked("db") {
			t.Error("a transfer could begin with the files that are being removed")
		}
	}}}}
	part := filepath.Join(e.At("db"), "..", paths.PartialDir)
	_, err := e.MakeVolume(t.Context(), api.Volume{Source: "db"}, 1)
	testkit.Must(t, errors.Join(err, os.Mkdir(part, 0o700), c.saveMarker("db", 0)))
	busy := errors.New("the engine does not answer")
	e.SetUnreadable(busy)
	if err := c.removePartial("db"); !errors.Is(err, busy) {
		t.Errorf("got %v, want %v", err, busy)
	}
	e.SetUnreadable(nil)
	testkit.Must(t, c.removePartial("db"))
	if _, err := os.Stat(part); !isNotExist(err) {
		t.Errorf("after the second try: %v, want that the copy is gone", err)
	}
}
