package image

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"slices"
	"sync"
	"time"

	imagetypes "github.com/docker/docker/api/types/image"

	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
	"github.com/exitae337/orchestergo/runtime/util/atomicfile"
)

// An engine does not know who has pulled an image. So this agent notes in a file which images came
// with its own pulls, by their IDs, since a tag can move to another image.
//
// An image that was there before the pull is not noted, whatever its name. Nor is one that came
// while the agent was down: somebody may have pulled it by hand because the agent's own pull had
// failed. So if the agent crashes between the end of a pull and the note, the image
// stays for ever, as one of somebody else does.
//
// An engine does not record either that somebody pulls an image again that it has. To keep such an
// image, they give it a name of their own with docker tag.

// notebook keeps the notes about the images that this agent has brought to its engine, in memory and in a file.
type notebook struct {
	path string // the path of the file; "" if pulls are not noted

	mu     sync.Mutex // guards the fields below
	loaded bool
	notes  notesFile // the current notes, even if they could not be saved, as on a full disk
	saved  []byte    // what the file contains, to skip writes that would change nothing
}

// notesFile is the content of the JSON file with the notes about images.
type notesFile struct {
	Engine string `json:"engine"` // ID of the engine; the notes say nothing about another one
	Images []note `json:"images"`
	// Names maps canonical names to the IDs of images that were transferred from or to other nodes.
	Names map[string]string `json:"names,omitempty"`
	// Unverified is like Names, for names with digests that no registry has confirmed.
	Unverified map[string]string `json:"unverified,omitempty"`
	// IDs maps the content hash of a transferred image to the IDs that engines have for it, including this engine.
	IDs map[string][]string `json:"ids,omitempty"`
	// Tags maps a canonical tag to the ID of the image that was last fetched for it. A pull by digest sets no tag in the engine.
	Tags map[string]string `json:"tags,omitempty"`
	// Pushed maps the ID of an image to when a transfer between nodes last moved a tag to it.
	Pushed map[string]time.Time `json:"pushed,omitempty"`
}

// addName adds a name to the note about an image, and reports whether there is such a note.
func (f *notesFile) addName(id, name string) bool {
	at := slices.IndexFunc(f.Images, func(n note) bool { return n.ID == id })
	if at >= 0 && !slices.Contains(f.Images[at].Names, name) {
		f.Images[at].Names = append(f.Images[at].Names, name)
	}
	return at >= 0
}

// edit lets the function edit change the notes about the engine with that ID, and saves them. Notes about another engine are dropped
// first. If saving fails, the change still holds in memory, but the next agent will not know it.
func (p *notebook) edit(engine string, edit func(*notesFile)) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.load(); err != nil {
		return err
	}
	if p.notes.Engine != engine {
		p.notes = notesFile{Engine: engine}
	}
	edit(&p.notes)
	b, err := json.MarshalIndent(p.notes, "", "  ")
	if err != nil || p.path == "" || bytes.Equal(b, p.saved) {
		return err
	}
	if err := atomicfile.Save(p.path, b); err != nil {
		return err
	}
	p.saved = b
	return nil
}

// load reads the file with the notes, unless that has been done. The caller holds p.mu.
func (p *notebook) load() error {
	if p.loaded {
		return nil
	}
	b, err := os.ReadFile(p.path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if json.Unmarshal(b, &p.notes) != nil {
		p.notes = notesFile{} // there is no file, or what it said is lost; then those images stay
	}
	p.loaded, p.saved = true, b
	return nil
}

// present returns the set of the IDs of the engine's images, to be compared with those after a pull. It returns nil if pulls are not
// noted, or if the engine cannot list its images.
func (s *Store) present(ctx context.Context, conn *engine.Conn) map[string]bool {
	if s.notes.path == "" {
		return nil
	}
	list, err := conn.ImageList(ctx, imagetypes.ListOptions{})
	if err != nil {
		s.log.WithError(err).Warn("failed to list images, so the next pulled image will not be removed automatically")
		return nil
	}
	ids := map[string]bool{}
	for _, i := range list {
		ids[i.ID] = true
	}
	return ids
}

// notePull notes that a pull or a load has brought the image called name, unless its ID is in present, the set of images from before. It
// does nothing if present is nil, and logs a failure.
func (s *Store) notePull(ctx context.Context, conn *engine.Conn, name string, present map[string]bool) {
	if present == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), engine.CallTime) // the agent may be stopping just now
	defer cancel()
	if err := s.noteImage(ctx, conn, name, present); err != nil {
		s.log.WithError(err).WithField("image", name).Warn("failed to record that this image was pulled, " +
			"so it may not be removed automatically")
	}
}

// noteImage notes the image called name as one that this agent has brought, unless its ID is in present. If the image has a note
// already, the name is added to it.
func (s *Store) noteImage(ctx context.Context, conn *engine.Conn, name string, present map[string]bool) error {
	in, err := conn.ImageInspect(ctx, name)
	if err != nil {
		return err
	}
	return s.notes.edit(conn.System.ID, func(notes *notesFile) {
		notes.setTag(in.ID, name)

		full, _ := canonical(name)
		if !notes.addName(in.ID, full) && !present[in.ID] {
			notes.Images = append(notes.Images, note{ID: in.ID, Names: []string{full}})
		}

		// The note may be left from a copy of the image that has been pruned.
		if at := slices.IndexFunc(notes.Images, func(n note) bool { return n.ID == in.ID }); !present[in.ID] {
			notes.Images[at].broughtAt = time.Now()
			notes.Images[at].Standby = false
		}
	})
}
