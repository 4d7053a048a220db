package replicate_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/replicate"
	"github.com/exitae337/orchestergo/runtime"
)

// readViews returns the contents of the test's two files in the given views.
func readViews(t *testing.T, views map[string]string) string {
	t.Helper()
	return testkit.Read(t, filepath.Join(views["db"], "rows")) + testkit.Read(t, filepath.Join(views["log"], "lines"))
}

func TestView(t *testing.T) {
	primary, b := newPair(t)
	b.make(t, runtime.EngineVolume)
	if _, err := b.View(t.Context(), "early", volumes); !errors.Is(err, replicate.ErrNoCopy) {
		t.Errorf("a view without a copy: %v", err)
	}
	if some, err := b.DropViews(t.Context(), func(string, time.Time) bool { return true }); some || err != nil {
		t.Errorf("after a view that could not be made, some are left: %t, %v", some, err)
	}
	write := func(what string) {
		primary.write(t, "db", "rows", what)
		primary.write(t, "log", "lines", what)
		primary.update(t, b)
		primary.update(t, b) // is answered only when the first update has been applied
	}
	view := func(name string) map[string]string {
		views, err := b.View(t.Context(), name, volumes)
		testkit.Must(t, err)
		return views
	}
	write("1")
	first := view("first")
	write("2")
	second := view("second")
	write("3")
	again := view("second")
	if got := readViews(t, first) + readViews(t, again); got != "1133" || second["db"] != again["db"] {
		t.Errorf("the views show %s, want 1133", got)
	}

	b.promote(t)
	b.write(t, "db", "rows", "4")
	testkit.Must(t, b.RemoveVolume(t.Context(), "log", 8))
	if got := readViews(t, first) + readViews(t, again); got != "1133" {
		t.Errorf("after tasks have taken one volume, and another one was removed, the views show %s", got)
	}
	keepFirst := func(name string, _ time.Time) bool { return name == "first" }
	if some, err := b.DropViews(t.Context(), keepFirst); !some || err != nil || readViews(t, first) != "11" {
		t.Errorf("some are left: %t, %v", some, err)
	}
	if _, err := os.Stat(again["db"]); !os.IsNotExist(err) {
		t.Errorf("a view that nobody wants is there: %v", err)
	}
}

// A task that restarts creates its view again under the same name.
func TestViewIsNotRecreatedWhileItIsDropped(t *testing.T) {
	primary, b := newPair(t)
	b.make(t, runtime.EngineVolume)
	primary.settle(t, b)
	_, err := b.View(t.Context(), "task", volumes)
	testkit.Must(t, err)

	waits := false
	_, err = b.DropViews(t.Context(), func(string, time.Time) bool {
		waits = b.ViewWouldWait()
		return false
	})
	testkit.Must(t, err)
	if !waits {
		t.Error("View waits for the removal: got false, want true")
	}
}
