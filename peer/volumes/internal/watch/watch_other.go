//go:build !linux

package watch

import (
	"errors"
	"os"
)

// Watcher collects what changes on a file system.
type Watcher struct{}

// Start fails: only Linux has fanotify.
func Start(*os.Root) (*Watcher, error) { return nil, errors.ErrUnsupported }

// Collect adds to the report what has changed since the last call.
func (*Watcher) Collect() error { return errors.ErrUnsupported }

// Report returns what has been collected.
func (*Watcher) Report() *Report { return nil }

// Close ends the watch.
func (*Watcher) Close() {}

// AddOpen adds the files that processes have open or mapped.
func (*Report) AddOpen([]int, int) error { return errors.ErrUnsupported }
