package replicate

import (
	"errors"

	"github.com/exitae337/orchestergo/peer/volume/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volume/internal/watch"
	"github.com/exitae337/orchestergo/runtime"
)

// minNamesToWatch is from how many names on a volume is watched. A walk of fewer takes about 10 ms, and a watch would not save that.
var minNamesToWatch = 5000

// watcher knows what has changed in a volume during an update. The zero value is for a volume that is not worth watching.
type watcher struct {
	*watch.Watcher
	err error // why there is none
}

// watchers has one for each volume of a load.
type watchers []watcher

// watch begins to watch the volumes that are large. The caller must close the watchers.
func (l *volumeGroup) watch() watchers {
	all := make(watchers, len(l.volumes))
	_, named := l.cfg.Freezer.(runtime.ProcessFreezer)
	for i, s := range l.anySources() {
		switch {
		case s.Len() < minNamesToWatch || s.CtimeUnreliable():
		case !named:
			all[i].err = errors.New("the driver does not name the processes of containers")
		default:
			all[i].Watcher, all[i].err = watch.Start(l.volumes[i].data)
		}
	}
	return all
}

// anySources returns sources that have had a round of the volumes, or nil.
func (l *volumeGroup) anySources() []*dirsync.Source {
	for _, r := range l.remotes {
		if l.sources == nil && r.isCaughtUp() && r.err == nil {
			return r.sources
		}
	}
	return l.sources
}

func (all *watchers) close() {
	for _, w := range *all {
		if w.Watcher != nil {
			w.Close()
		}
	}
	*all = nil
}

// collect takes what the kernel has reported so far, so that little is left for the pause. It reports whether there was no overflow.
func (all *watchers) collect() bool {
	for _, w := range *all {
		if w.Watcher != nil && errors.Is(w.Collect(), watch.ErrOverflow) {
			return false
		}
	}
	return true
}

// report returns what may have changed in a volume with so many names, while its containers stand still. It returns nil if the volume
// has to be walked, and then an error unless that is as quick.
func (w watcher) report(frozen runtime.Frozen, names int) (*watch.Report, error) {
	if w.Watcher == nil {
		return nil, w.err
	}
	pids, err := frozen.Processes()
	if err == nil {
		err = w.Report().AddOpen(pids, max(names/2, 1000)) // a link in /proc costs about as much as two names
	}
	if err == nil {
		err = w.Collect()
	}
	if err != nil {
		return nil, err
	}
	return w.Report(), nil
}
