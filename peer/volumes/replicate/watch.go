package replicate

import (
	"errors"

	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/internal/watch"
	"github.com/exitae337/orchestergo/runtime"
)

// minNamesToWatch is the number of paths from which a volume is watched with fanotify. Walking fewer takes about 10 ms, so a watch would
// save nothing.
var minNamesToWatch = 5000

// watcher collects the changes of one volume during an update. The zero value is for a volume that is not worth watching.
type watcher struct {
	*watch.Watcher
	err error // why Watcher is nil, if a watch was wanted
}

// watchers has one watcher for each volume of a group.
type watchers []watcher

// watch starts file watchers on the group's large volumes, so that they need no full scan while containers are paused. The
// caller must close the result.
func (g *volumeGroup) watch() watchers {
	all := make(watchers, len(g.volumes))
	_, canListProcesses := g.cfg.Freezer.(runtime.ProcessFreezer)

	for i, source := range g.anySources() {
		if source.Len() < minNamesToWatch {
			continue
		}
		if source.CtimeUnreliable() {
			continue // the pause has to read all files anyway
		}
		if !canListProcesses {
			all[i].err = errors.New("the driver cannot list container processes")
			continue
		}
		all[i].Watcher, all[i].err = watch.Start(g.volumes[i].data)
	}
	return all
}

// anySources returns sources that have scanned the group's volumes: the shared ones, else those of a remote that has caught up, else nil.
func (g *volumeGroup) anySources() []*dirsync.Source {
	if g.sources != nil {
		return g.sources
	}
	for _, node := range g.remotes {
		if node.isReady() {
			return node.sources
		}
	}
	return nil
}

func (all *watchers) close() {
	for _, w := range *all {
		if w.Watcher != nil {
			w.Close()
		}
	}
	*all = nil
}

// collect reads the events that the kernel has queued so far, so that few are left for the pause. It returns false after an overflow.
func (all *watchers) collect() bool {
	for _, w := range *all {
		if w.Watcher == nil {
			continue
		}
		if err := w.Collect(); errors.Is(err, watch.ErrOverflow) {
			return false
		}
	}
	return true
}

// report returns what may have changed in a volume whose containers are frozen.
// If the report is nil, the caller has to walk the volume.
func (w watcher) report(frozen runtime.Frozen, pathCount int) (*watch.Report, error) {
	if w.Watcher == nil {
		return nil, w.err // nil if the volume was not worth watching
	}

	pids, err := frozen.Processes()
	if err != nil {
		return nil, err
	}

	// Checking one open file in /proc costs about as much as walking two paths.
	maxOpenFiles := max(pathCount/2, 1000)
	if err := w.Report().AddOpen(pids, maxOpenFiles); err != nil {
		return nil, err
	}
	if err := w.Collect(); err != nil {
		return nil, err
	}
	return w.Report(), nil
}
