// Package drivertest inspects the containers of drivers in tests, and waits for their changes.
package drivertest

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
)

// Find looks a container up in the list of d, and checks the order of the list.
func Find(t testing.TB, d runtime.Driver, id string) (runtime.Container, bool) {
	t.Helper()
	list, err := d.List(context.Background())
	if err != nil {
		t.Fatalf("List: %v", err)
	}
	if !slices.IsSortedFunc(list, func(a, b runtime.Container) int { return strings.Compare(a.ID, b.ID) }) {
		t.Errorf("List is not sorted by ID: %v", list)
	}
	i := slices.IndexFunc(list, func(c runtime.Container) bool { return c.ID == id })
	if i < 0 {
		return runtime.Container{}, false
	}
	return list[i], true
}

// AwaitExit waits until a container has exited.
func AwaitExit(t testing.TB, d runtime.Driver, id string) (c runtime.Container) {
	t.Helper()
	testkit.Await(t, id+" has exited", func() bool {
		c, _ = Find(t, d, id)
		return c.State == runtime.Exited
	})
	return c
}

// Logs returns the lines of a container.
func Logs(t rapid.TB, d runtime.Driver, id string, o api.LogOptions) (lines []api.LogLine) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), testkit.Soon)
	defer cancel()
	if err := d.Logs(ctx, id, o, func(l api.LogLine) error { lines = append(lines, l); return nil }); err != nil {
		t.Errorf("Logs(%+v): %v", o, err)
	}
	return lines
}

// Texts returns what [Logs] returns, without streams and times.
func Texts(t rapid.TB, d runtime.Driver, id string, o api.LogOptions) []string {
	t.Helper()
	texts := []string{}
	for _, l := range Logs(t, d, id, o) {
		texts = append(texts, l.Line)
	}
	return texts
}

// A Watcher hears of the changes of a driver's containers.
type Watcher struct {
	t       testing.TB
	changes chan struct{}
	cancel  context.CancelFunc
	ended   sync.WaitGroup
}

// Watch watches d until End or the end of the test.
func Watch(t testing.TB, d runtime.Driver) *Watcher {
	ctx, cancel := context.WithCancel(context.Background())
	w := &Watcher{t: t, changes: make(chan struct{}, 1), cancel: cancel}
	w.ended.Go(func() {
		err := d.Watch(ctx, func() {
			select {
			case w.changes <- struct{}{}:
			default:
			}
		})
		if err != nil {
			t.Errorf("Watch: %v", err)
		}
	})
	t.Cleanup(w.End)
	return w
}

// End stops watching, and returns when the driver has.
func (w *Watcher) End() {
	w.cancel()
	w.ended.Wait()
}

// Forget forgets a change that the driver has told of already.
func (w *Watcher) Forget() {
	select {
	case <-w.changes:
	default:
	}
}

// Next waits until the driver reports a change, which it also does when the watch begins. If none comes soon, it fails the test with the
// description what.
func (w *Watcher) Next(what string) {
	w.t.Helper()
	w.next(what, time.After(testkit.Soon))
}

// Await waits until ok returns true. It asks at once, and again after each change.
func (w *Watcher) Await(what string, ok func() bool) {
	w.t.Helper()
	for late := time.After(testkit.Soon); !ok(); {
		w.next(what, late)
	}
}

func (w *Watcher) next(what string, late <-chan time.Time) {
	w.t.Helper()
	select {
	case <-w.changes:
	case <-late:
		w.t.Fatalf("not told within %s: %s", testkit.Soon, what)
	}
}
