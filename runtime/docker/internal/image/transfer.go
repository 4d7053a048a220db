package image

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
	imagetypes "github.com/docker/docker/api/types/image"
	"github.com/docker/docker/client"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

// An image that comes from another node has lost the digests that registries have for it, since an
// engine only notes those of its own pulls. So this agent notes them in its file, and starts such an
// image by its ID.
//
// An image that came from no registry has no digest at all. Jobs that name it have its ID instead:
// "app:1@sha256:…".

// Find returns the image that a task with that image name would run, or an error that wraps runtime.ErrNoImage.
func (s *Store) Find(ctx context.Context, name string) (found runtime.Image, err error) {
	err = s.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) error {
		in, err := s.Inspect(ctx, conn, name)
		if err != nil {
			return err
		}
		found = runtime.Image{ID: in.ID, Size: in.Size, Arch: in.Architecture, Digests: s.digestsOf(ctx, conn, in)}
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

// Inspect inspects the image of that name. Unlike the engine alone, it also finds an image that was transferred from another node by a
// name with a digest.
func (s *Store) Inspect(ctx context.Context, conn *engine.Conn, name string) (imagetypes.InspectResponse, error) {
	in, err := conn.ImageInspect(ctx, name)
	if id := s.notes.idOf(name); cerrdefs.IsNotFound(err) && id != "" {
		return conn.ImageInspect(ctx, id)
	}
	return in, err
}

// Save returns an archive of the image with that ID, as docker save writes it, without tags. The caller closes it.
func (s *Store) Save(ctx context.Context, id string) (io.ReadCloser, error) {
	conn, err := s.engine.Connect(ctx)
	if err != nil {
		return nil, s.engine.Explain(ctx, ctx, err)
	}
	archive, err := conn.ImageSave(ctx, []string{id}) // by its ID, so the archive has no tags
	return archive, s.engine.Explain(ctx, ctx, err)
}

// Load adds the image with that ID from an archive that another engine has saved, and returns the ID that the image has on this engine.
// It fails with runtime.ErrOtherImage if the archive holds anything else. The engine itself checks the layers.
func (s *Store) Load(ctx context.Context, id string, archive *os.File) (here string, err error) {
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
	defer s.list.forget()
	err = s.engine.Do(ctx, 0, func(ctx context.Context, conn *engine.Conn) error {
		if free, total := s.disk(conn); total > 0 && int64(free) < size {
			return fmt.Errorf("the docker engine's disk has only %s free, and the image needs %s", api.Bytes(free), api.Bytes(size))
		}
		present := s.present(ctx, conn)
		answer, err := conn.ImageLoad(ctx, archive, client.ImageLoadWithQuiet(true))
		if err != nil {
			return err
		}
		defer answer.Body.Close()
		here, err = readLoad(answer.Body)
		if err != nil {
			return err
		}
		if _, err := conn.ImageInspect(ctx, id); err == nil {
			here = id
		}
		s.notePull(ctx, conn, here, present)
		return nil
	})
	return here, err
}

// readLoad reads the engine's answer to a load of an image to its end, and returns the ID of the loaded image.
func readLoad(body io.Reader) (id string, err error) {
	for in := json.NewDecoder(body); ; {
		var m struct{ Stream, Error string }
		err := in.Decode(&m)
		switch {
		case errors.Is(err, io.EOF) && id == "":
			return "", errors.New("the docker engine does not say which image it has loaded")
		case errors.Is(err, io.EOF):
			return id, nil
		case err != nil:
			return "", fmt.Errorf("the engine stopped to load the image: %w", err)
		case m.Error != "":
			return "", errors.New(engine.Readable(errors.New(m.Error)))
		}
		if _, loaded, ok := strings.Cut(m.Stream, "Loaded image ID: "); ok {
			id = strings.TrimSpace(loaded)
		}
	}
}

// Name lets tasks use the image i under a name. The name's tag moves to the image, as with docker tag; if the name has a digest too,
// only a tag that is free is set. Digests go into the notes, since an engine cannot be given them.
func (s *Store) Name(ctx context.Context, i runtime.Image, name string) error {
	full, ok := canonical(name)
	tag, digest := split(name)
	if !ok || tag == "" {
		return fmt.Errorf("%.80q is no name that an image can get", name)
	}
	defer s.list.forget()
	return s.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) error {
		names, take := slices.Clone(i.Digests), true
		if digest != "" { // without a tag, docker image prune would remove the image
			_, err := conn.ImageInspect(ctx, tag)
			take = cerrdefs.IsNotFound(err)
		}
		if take {
			if err := conn.ImageTag(ctx, i.ID, tag); err != nil {
				return err
			}
		}
		if digest != i.ID && (digest != "" || len(i.Digests) == 0) {
			names = append(names, full)
		}
		tag, _ = canonical(tag)
		return s.notes.name(conn.System.ID, i.ID, tag, names)
	})
}

// Adopt notes the image of that name as one that this agent has brought, so that Tidy removes it once no job needs it.
func (s *Store) Adopt(ctx context.Context, name string) error {
	return s.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) error {
		return s.noteImage(ctx, conn, name, map[string]bool{})
	})
}

// lookUp returns the reference by which the engine knows the image called name: the name itself, or the ID of an image that was
// transferred from another node. It fails as CheckPlatform does.
func (s *Store) lookUp(ctx context.Context, conn *engine.Conn, name string) (string, error) {
	err := CheckPlatform(ctx, conn, name)
	if id := s.notes.idOf(name); cerrdefs.IsNotFound(err) && id != "" {
		return id, CheckPlatform(ctx, conn, id)
	}
	return name, err
}

// Resolve returns the reference by which the engine knows the image called name: the name itself, or the ID of an image that was
// transferred from another node. ok is false if the engine lacks the image or does not answer. An image for another platform counts.
func (s *Store) Resolve(ctx context.Context, name string) (ref string, ok bool) {
	err := s.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) (err error) {
		ref, err = s.lookUp(ctx, conn, name)
		return err
	})
	return ref, err == nil || errors.As(err, new(*PlatformError))
}
