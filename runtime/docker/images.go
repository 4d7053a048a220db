package docker

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/distribution/reference"
	"github.com/docker/docker/api/types/image"
)

const (
	imagesFresh = 30 * time.Second       // how old the list of images may be
	imagesWait  = 100 * time.Millisecond // how long HasImage waits for a new list
)

// images is the list of the engine's images, as of the last time that it was asked.
type images struct {
	mu    sync.Mutex      // guards the fields below
	names map[string]bool // canonical names; replaced, never changed
	asked time.Time       // when it was last asked; zero makes the next HasImage ask
	busy  chan struct{}   // closed when the engine has answered; nil if it is not being asked
}

// HasImage reports whether the engine had the image at most half a minute ago. If the list
// is older, it asks the engine, and waits a tenth of a second. If that is not enough, it
// answers by the old list. So an engine that hangs delays bids only once in half a minute.
func (d *Driver) HasImage(name string) bool {
	name, ok := canonical(name)
	if !ok {
		return false
	}
	m := &d.images
	m.mu.Lock()
	if m.busy == nil && time.Since(m.asked) > imagesFresh {
		m.busy, m.asked = make(chan struct{}), time.Now()
		go d.askImages()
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
	return names[name] || names[d.pulled.idOf(name)]
}

// askImages asks the engine for its images. If that fails, the old list stays.
func (d *Driver) askImages() {
	var list []image.Summary
	err := d.engine.do(context.Background(), callTime, func(ctx context.Context, l *connection) (err error) {
		list, err = l.ImageList(ctx, image.ListOptions{})
		return err
	})
	m := &d.images
	m.mu.Lock()
	defer m.mu.Unlock()
	if err == nil {
		m.names = namesOf(list)
	}
	close(m.busy)
	m.busy = nil
}

// forget makes the next HasImage ask the engine.
func (m *images) forget() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.asked = time.Time{}
}

// namesOf returns the canonical names of all images that can be started without a pull.
func namesOf(list []image.Summary) map[string]bool {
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

// canonical returns the full form of an image's name: with the registry, and with a digest
// or else a tag.
func canonical(name string) (string, bool) {
	parsed, err := reference.ParseAnyReference(name)
	if err != nil {
		return "", false
	}
	ref, ok := parsed.(reference.Named)
	if !ok {
		return parsed.String(), true // "sha256:…", an ID
	}
	if digested, ok := ref.(reference.Digested); ok { // then the tag has no effect
		if ref, err = reference.WithDigest(reference.TrimNamed(ref), digested.Digest()); err != nil {
			return "", false
		}
		return ref.String(), true
	}
	return reference.TagNameOnly(ref).String(), true
}
