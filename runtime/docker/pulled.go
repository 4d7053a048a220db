package docker

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"slices"
	"sync"

	"github.com/docker/docker/api/types/image"

	"github.com/exitae337/orchestergo/runtime/atomicfile"
)

// An engine does not know who has pulled an image. So this agent notes in a file which images came
// with its own pulls, by their IDs, since a tag can move to another image.
//
// An image that was there before the pull is not noted, whatever its name. Nor is one that came
// while the agent was down: somebody may have pulled it by hand because the agent's own pull had
// failed. So if the agent crashes in the moment between the end of a pull and the note, the image
// stays for ever, as one of somebody else does.
//
// An engine does not record either that somebody pulls an image again that it has. To keep such an
// image, they give it a name of their own with docker tag.

// pulledImages are the notes about the images that this agent has brought to its engine.
type pulledImages struct {
	path string // of the file; "" if nothing is noted

	mu     sync.Mutex // guards the fields below
	loaded bool
	notes  pulledFile // also what could not be saved, as on a full disk
	saved  []byte     // the content of the file
}

// pulledFile is the content of the file.
type pulledFile struct {
	Engine string        `json:"engine"` // ID of the engine; the notes say nothing about another one
	Images []pulledImage `json:"images"`
	// Names has the IDs of images that came from other nodes or go there, by canonical names.
	Names map[string]string `json:"names,omitempty"`
}

// addName adds a name to the note about an image, and reports whether there is such a note.
func (f *pulledFile) addName(id, name string) bool {
	at := slices.IndexFunc(f.Images, func(n pulledImage) bool { return n.ID == id })
	if at >= 0 && !slices.Contains(f.Images[at].Names, name) {
		f.Images[at].Names = append(f.Images[at].Names, name)
	}
	return at >= 0
}

// edit changes the notes about an engine. They hold even if it fails, but then the next agent does
// not know them.
func (p *pulledImages) edit(engine string, edit func(*pulledFile)) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.load(); err != nil {
		return err
	}
	if p.notes.Engine != engine {
		p.notes = pulledFile{Engine: engine}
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

// load reads the file if that has not been done. Lock held.
func (p *pulledImages) load() error {
	if p.loaded {
		return nil
	}
	b, err := os.ReadFile(p.path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if json.Unmarshal(b, &p.notes) != nil {
		p.notes = pulledFile{} // there is no file, or what it said is lost; then those images stay
	}
	p.loaded, p.saved = true, b
	return nil
}

// present returns the IDs of the images that the engine has before a pull, or nil if nothing is
// noted.
func (d *Driver) present(ctx context.Context, l *connection) map[string]bool {
	if d.pulled.path == "" {
		return nil
	}
	list, err := l.ImageList(ctx, image.ListOptions{})
	if err != nil {
		d.cfg.Log.WithError(err).Warn("the images of the docker engine cannot be listed, so the next one that is pulled will never be removed")
		return nil
	}
	ids := map[string]bool{}
	for _, i := range list {
		ids[i.ID] = true
	}
	return ids
}

// notePull notes that a pull has brought an image, unless that was present before.
func (d *Driver) notePull(ctx context.Context, l *connection, name string, present map[string]bool) {
	if present == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), callTime) // the agent may be stopping just now
	defer cancel()
	if err := d.noteImage(ctx, l, name, present); err != nil {
		d.cfg.Log.WithError(err).WithField("image", name).Warn("it cannot be noted that this image was pulled, so it may never be removed")
	}
}

// noteImage notes an image as one that this agent has brought, unless that was present before.
func (d *Driver) noteImage(ctx context.Context, l *connection, name string, present map[string]bool) error {
	in, err := l.ImageInspect(ctx, name)
	if err != nil {
		return err
	}
	return d.pulled.edit(l.id, func(notes *pulledFile) {
		full, _ := canonical(name)
		if !notes.addName(in.ID, full) && !present[in.ID] {
			notes.Images = append(notes.Images, pulledImage{ID: in.ID, Names: []string{full}})
		}
	})
}
