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

// watch starts to watch those volumes of the group that are large. The caller must close the result.
func (g *volumeGroup) watch() watchers {
	all := make(watchers, len(g.volumes))
	_, named := g.cfg.Freezer.(runtime.ProcessFreezer)
	for i, s := range g.anySources() {
		switch {
		case s.Len() < minNamesToWatch || s.CtimeUnreliable():
		case !named:
			all[i].err = errors.New("the driver cannot list container processes")
		default:
			all[i].Watcher, all[i].err = watch.Start(g.volumes[i].data)
		}
	}
	return all
}

// anySources returns sources that have scanned the group's volumes: the shared ones, else those of a remote that has caught up, else nil.
func (g *volumeGroup) anySources() []*dirsync.Source {
	for _, r := range g.remotes {
		if g.sources == nil && r.isCaughtUp() && r.err == nil {
			return r.sources
		}
	}
	return g.sources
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
		if w.Watcher != nil && errors.Is(w.Collect(), watch.ErrOverflow) {
			return false
		}
	}
	return true
}

// report returns what may have changed in a volume with so many paths. Its containers must be frozen. A nil report means that the volume
// has to be walked; the error then says why, and is nil if the volume was not worth watching.
func (w watcher) report(frozen runtime.Frozen, names int) (*watch.Report, error) {
	if w.Watcher == nil {
		return nil, w.err
	}
	pids, err := frozen.Processes()
	if err == nil {
		err = w.Report().AddOpen(pids, max(names/2, 1000)) // a link in /proc costs about as much as walking two paths
	}
	if err == nil {
		err = w.Collect()
	}
	if err != nil {
		return nil, err
	}
	return w.Report(), nil
}
