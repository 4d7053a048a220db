package image

import (
	"context"
	"slices"
	"sync"
	"time"

	imagetypes "github.com/docker/docker/api/types/image"

	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

const (
	imagesFresh = 30 * time.Second       // how old the cached list of images may be
	imagesWait  = 100 * time.Millisecond // how long Has waits for a new list
)

// cachedList is the engine's list of images, as of the last time that the engine was asked.
type cachedList struct {
	mu    sync.Mutex      // guards the fields below
	names map[string]bool // the canonical names and the IDs of the images; replaced, never changed
	asked time.Time       // when the engine was last asked; zero makes the next Has ask
	busy  chan struct{}   // closed when the engine has answered; nil if it is not being asked
}

// Has reports whether the engine had the image at most half a minute ago. If the list
// is older, it asks the engine, and waits a tenth of a second. If that is not enough, it
// answers by the old list. So an engine that hangs delays bids only once in half a minute.
// The answer is only good for bids: whatever changes an image asks [Store.Find].
func (s *Store) Has(name string) bool {
	name, ok := canonical(name)
	if !ok {
		return false
	}
	m := &s.list
	m.mu.Lock()
	if m.busy == nil && time.Since(m.asked) > imagesFresh {
		m.busy, m.asked = make(chan struct{}), time.Now()
		go s.refreshList()
	}
	busy, wait := m.busy, imagesWait-time.Since(m.asked)
	m.mu.Unlock()
	if busy != nil && wait > 0 {
		select {
		case <-busy:
		case <-time.After(wait):
		}
	}
	m.mu.Lock()
	names := m.names
	m.mu.Unlock()
	return names[name] || slices.ContainsFunc(s.notes.idsOf(name), func(id string) bool { return names[id] })
}

// refreshList asks the engine for its images and updates the cached list. If that fails, the old list stays.
func (s *Store) refreshList() {
	var list []imagetypes.Summary
	err := s.engine.Do(context.Background(), engine.CallTime, func(ctx context.Context, conn *engine.Conn) (err error) {
		list, err = conn.ImageList(ctx, imagetypes.ListOptions{})
		return err
	})
	m := &s.list
	m.mu.Lock()
	defer m.mu.Unlock()
	if err == nil {
		m.names = namesOf(list)
	}
	close(m.busy)
	m.busy = nil
}

// forget makes the next Has ask the engine.
func (m *cachedList) forget() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.asked = time.Time{}
}

// namesOf returns the set of the IDs and canonical names of the images in list.
func namesOf(list []imagetypes.Summary) map[string]bool {
	names := map[string]bool{}
	for _, i := range list {
		names[i.ID] = true
		for _, s := range slices.Concat(i.RepoTags, i.RepoDigests) {
			if name, ok := canonical(s); ok {
				names[name] = true
			}
		}
	}
	return names
}
