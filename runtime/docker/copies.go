package docker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/distribution/reference"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/client"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// An image that comes from another node has lost the digests that registries have for it, since an
// engine only notes those of its own pulls. So this agent notes them in its file, and starts such an
// image by its ID.
//
// An image that came from no registry has no digest at all. Jobs that name it have its ID instead:
// "app:1@sha256:…".

var _ runtime.ImageDriver = (*Driver)(nil)

// FindImage implements runtime.ImageDriver.
func (d *Driver) FindImage(ctx context.Context, name string) (found runtime.Image, err error) {
	err = d.engine.do(ctx, callTime, func(ctx context.Context, l *connection) error {
		in, err := d.inspectImage(ctx, l, name)
		if err != nil {
			return err
		}
		found = runtime.Image{ID: in.ID, Size: in.Size, Arch: in.Architecture, Digests: d.digestsOf(ctx, l, in)}
		if in.Config != nil && in.Config.Labels[api.LabelFiles] != "" {
			found.Arch = ""
		}
		return nil
	})
	if cerrdefs.IsNotFound(err) {
		return runtime.Image{}, fmt.Errorf("image %s: %w", name, runtime.ErrNoImage)
	}
	return found, err
}

// inspectImage finds images that came from other nodes too.
func (d *Driver) inspectImage(ctx context.Context, l *connection, name string) (image.InspectResponse, error) {
	in, err := l.ImageInspect(ctx, name)
	if id := d.pulled.idOf(name); cerrdefs.IsNotFound(err) && id != "" {
		return l.ImageInspect(ctx, id)
	}
	return in, err
}

// SaveImage implements runtime.ImageDriver.
func (d *Driver) SaveImage(ctx context.Context, id string) (io.ReadCloser, error) {
	l, err := d.engine.connect(ctx)
	if err != nil {
		return nil, d.engine.explain(ctx, ctx, err)
	}
	archive, err := l.ImageSave(ctx, []string{id}) // by its ID, so the archive has no tags
	return archive, d.engine.explain(ctx, ctx, err)
}

// LoadImage implements runtime.ImageDriver. The engine itself checks the layers.
func (d *Driver) LoadImage(ctx context.Context, id string, archive *os.File) (here string, err error) {
	if _, err := archive.Seek(0, io.SeekStart); err != nil {
		return "", err
	}
	if err := checkArchive(archive, id); err != nil {
		return "", fmt.Errorf("%w %s: %w", runtime.ErrOtherImage, id, err)
	}
	size, err := archive.Seek(0, io.SeekEnd)
	if err != nil {
		return "", err
	}
	if _, err := archive.Seek(0, io.SeekStart); err != nil {
		return "", err
	}
	defer d.images.forget()
	err = d.engine.do(ctx, 0, func(ctx context.Context, l *connection) error {
		if free, total := d.disk(l); total > 0 && int64(free) < size {
			return fmt.Errorf("the docker engine's disk has only %s free, and the image needs %s", api.Bytes(free), api.Bytes(size))
		}
		present := d.present(ctx, l)
		answer, err := l.ImageLoad(ctx, archive, client.ImageLoadWithQuiet(true))
		if err != nil {
			return err
		}
		defer answer.Body.Close()
		if here, err = readLoad(answer.Body); err != nil {
			return err
		}
		if _, err := l.ImageInspect(ctx, id); err == nil {
			here = id
		}
		d.notePull(ctx, l, here, present)
		return nil
	})
	return here, err
}

// readLoad reads the answer to a load to its end, and returns the ID that the engine names.
func readLoad(body io.Reader) (id string, err error) {
	for in := json.NewDecoder(body); ; {
		var m struct{ Stream, Error string }
		switch err := in.Decode(&m); {
		case errors.Is(err, io.EOF) && id == "":
			return "", errors.New("the docker engine does not say which image it has loaded")
		case errors.Is(err, io.EOF):
			return id, nil
		case err != nil:
			return "", fmt.Errorf("the engine stopped to load the image: %w", err)
		case m.Error != "":
			return "", errors.New(readable(errors.New(m.Error)))
		}
		if _, loaded, ok := strings.Cut(m.Stream, "Loaded image ID: "); ok {
			id = strings.TrimSpace(loaded)
		}
	}
}

// NameImage implements runtime.ImageDriver.
func (d *Driver) NameImage(ctx context.Context, i runtime.Image, name string) error {
	full, ok := canonical(name)
	tag, digest := split(name)
	if !ok || tag == "" {
		return fmt.Errorf("%.80q is no name that an image can get", name)
	}
	defer d.images.forget()
	return d.engine.do(ctx, callTime, func(ctx context.Context, l *connection) error {
		names, take := slices.Clone(i.Digests), true
		if digest != "" { // without a tag, docker image prune would remove the image
			_, err := l.ImageInspect(ctx, tag)
			take = cerrdefs.IsNotFound(err)
		}
		if take {
			if err := l.ImageTag(ctx, i.ID, tag); err != nil {
				return err
			}
		}
		if digest != i.ID && (digest != "" || len(i.Digests) == 0) {
			names = append(names, full)
		}
		tag, _ = canonical(tag)
		return d.pulled.name(l.id, i.ID, tag, names)
	})
}

// AdoptImage implements runtime.ImageDriver.
func (d *Driver) AdoptImage(ctx context.Context, name string) error {
	return d.engine.do(ctx, callTime, func(ctx context.Context, l *connection) error {
		return d.noteImage(ctx, l, name, map[string]bool{})
	})
}

// split returns the tag and the digest of an image's name. The tag is "" if the name is an ID.
func split(name string) (tag, digest string) {
	ref, err := reference.ParseAnyReference(name)
	named, ok := ref.(reference.Named)
	if err != nil || !ok {
		return "", ""
	}
	if d, ok := ref.(reference.Digested); ok {
		digest = d.Digest().String()
	}
	tag = reference.TagNameOnly(reference.TrimNamed(named)).String()
	if t, ok := ref.(reference.Tagged); ok {
		tag = named.Name() + ":" + t.Tag()
	}
	return tag, digest
}

// here is like checkImage, but finds images that came from other nodes too. It returns the name by
// which the engine knows the image.
func (d *Driver) here(ctx context.Context, l *connection, name string) (string, error) {
	err := l.checkImage(ctx, name)
	if id := d.pulled.idOf(name); cerrdefs.IsNotFound(err) && id != "" {
		return id, l.checkImage(ctx, id)
	}
	return name, err
}

// useCopy makes p start an image of another node by its ID, and reports whether the engine has one
// that p does not use yet.
func (d *Driver) useCopy(ctx context.Context, p *plan) bool {
	id := ""
	err := d.engine.do(ctx, callTime, func(ctx context.Context, l *connection) (err error) {
		id, err = d.here(ctx, l, p.image)
		return err
	})
	if (err != nil && !errors.As(err, new(*platformError))) || id == p.config.Image {
		return false
	}
	p.config.Image = id
	return true
}

// Notes about images that came from other nodes.

// idOf returns the ID of the image that the name stands for, or "" if only the engine knows. It does
// not say whether the engine has the image.
func (p *pulledImages) idOf(name string) string {
	full, _ := canonical(name)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.load() == nil && p.notes.Names[full] != "" {
		return p.notes.Names[full]
	}
	_, digest := split(name)
	return digest
}

// digestsOf adds the noted names with digests of an image to others.
func (p *pulledImages) digestsOf(image string, digests []string) []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.load() != nil {
		return digests
	}
	for name, id := range p.notes.Names {
		if id == image && strings.Contains(name, "@") {
			digests = append(digests, name)
		}
	}
	slices.Sort(digests)
	return slices.Compact(digests)
}

// name notes what an image is called: its tag, if this agent has brought the image, and other names
// by which tasks find it.
func (p *pulledImages) name(engine, id, tag string, names []string) error {
	return p.edit(engine, func(notes *pulledFile) {
		if notes.Names == nil {
			notes.Names = map[string]string{}
		}
		for _, name := range names {
			notes.Names[name] = id
		}
		notes.addName(id, tag)
	})
}
