package runtime

import (
	"sync"
)

// Watchers is the set of callbacks that were passed to Driver.Watch, for drivers that see each change themselves. The zero value is
// ready to use.
type Watchers struct {
	mu  sync.Mutex // guards all, and is held while the functions are called
	all map[*func()]bool
}

// Add makes Notify call changed until remove has returned.
func (w *Watchers) Add(changed func()) (remove func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.all == nil {
		w.all = map[*func()]bool{}
	}
	w.all[&changed] = true
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		delete(w.all, &changed)
	}
}

// Notify tells all watchers that something has changed. The caller holds no lock that they
// need to list the containers.
func (w *Watchers) Notify() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for changed := range w.all {
		(*changed)()
	}
}
