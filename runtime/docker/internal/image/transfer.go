package image

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	cerrdefs "github.com/containerd/errdefs"
	imagetypes "github.com/docker/docker/api/types/image"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

// An image that came from no registry has no digest. Jobs pin it by the ID that it has on one of the engines instead: "app:1@sha256:…".

// Find returns the image that a task with that image name would run, or an error that wraps runtime.ErrNoImage. It asks the engine, and
// no registry.
func (s *Store) Find(ctx context.Context, name string) (found runtime.Image, err error) {
	err = s.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) error {
		var in inspection
		_, err := s.tryReferences(name, func(ref string) (err error) {
			in, err = inspect(ctx, conn, ref)
			return err
		})
		if err == nil {
			found = s.describe(ctx, conn, in)
		}
		return err
	})
	if cerrdefs.IsNotFound(err) {
		return runtime.Image{}, fmt.Errorf("image %s: %w", name, runtime.ErrNoImage)
	}
	return found, err
}

// describe returns what other nodes need to know about an inspected image.
func (s *Store) describe(ctx context.Context, conn *engine.Conn, in inspection) runtime.Image {
	o := s.originOf(ctx, conn, in.ID, in.RepoDigests)
	image := runtime.Image{
		ID: in.ID, Size: in.Size, Arch: in.Architecture, Digests: o.digests, Unverified: o.unverified,
		Content: in.content.Hash, Layers: in.content.Layers, OtherIDs: s.notes.otherIDs(in.ID), Incomplete: in.isIncomplete(),
		Standby: s.notes.hasStandby(func(id string) bool { return id == in.ID }),
	}
	if in.Config != nil && in.Config.Labels[api.LabelFiles] != "" {
		image.Arch = ""
	} else {
		image.OtherArchs = in.otherArchs()
	}
	return image
}

// tryReferences calls try with name. As long as the engine has no such image, it goes on with the IDs that the notes have for the name.
// It returns the last reference that it tried, and the error of that call.
func (s *Store) tryReferences(name string, try func(ref string) error) (ref string, err error) {
	for _, ref = range slices.Concat([]string{name}, s.notes.idsOf(name)) {
		err = try(ref)
		if !cerrdefs.IsNotFound(err) {
			break
		}
	}
	return ref, err
}

// Inspect inspects the image of that name. Unlike the engine alone, it also finds an image that was transferred from another node by a
// name with a digest.
func (s *Store) Inspect(ctx context.Context, conn *engine.Conn, name string) (in imagetypes.InspectResponse, err error) {
	_, err = s.tryReferences(name, func(ref string) (err error) {
		in, err = conn.ImageInspect(ctx, ref)
		return err
	})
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

// Name lets tasks use the image i under a name. The name's tag moves to the image, as with docker tag; if the name has a digest too,
// only a tag that is free is set. The digests and other IDs of i go into the notes, since an engine cannot be given them.
func (s *Store) Name(ctx context.Context, i runtime.Image, name string) error {
	full, ok := canonical(name)
	tag, digest := split(name)
	if !ok || tag == "" {
		return fmt.Errorf("%.80q is not a valid name for an image", name)
	}

	names := slices.Clone(i.Digests)
	isID := digest == i.ID || slices.Contains(i.OtherIDs, digest)
	if digest != "" && !isID || digest == "" && len(i.Digests) == 0 {
		names = append(names, full)
	}

	defer s.list.forget()
	return s.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) error {
		if err := setTag(ctx, conn, i.ID, tag, digest == ""); err != nil {
			return err
		}

		canonicalTag, _ := canonical(tag)
		return s.noteIDs(ctx, conn, i, func(notes *notesFile) {
			notes.setNames(i.ID, names)
			notes.setUnverified(i.ID, i.Unverified)
			notes.addName(i.ID, canonicalTag)
			notes.unmarkStandby(i.ID)
			notes.setTag(i.ID, name)
			if digest == "" {
				notes.setPushed(i.ID, time.Now())
			}
		})
	})
}

// setTag gives the image id a tag, since docker image prune removes images without one. A tag that another image has moves only with move.
func setTag(ctx context.Context, conn *engine.Conn, id, tag string, move bool) error {
	if !move {
		if _, err := conn.ImageInspect(ctx, tag); !cerrdefs.IsNotFound(err) {
			return ctx.Err()
		}
	}
	return conn.ImageTag(ctx, id, tag)
}

// AddIDs notes that other engines have these IDs for the image id, so that jobs can pin it by any of them.
func (s *Store) AddIDs(ctx context.Context, id string, others []string) error {
	return s.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) error {
		return s.noteIDs(ctx, conn, runtime.Image{ID: id, OtherIDs: others}, func(*notesFile) {})
	})
}

// noteIDs notes the IDs of i under its content, and saves that together with the changes of edit.
func (s *Store) noteIDs(ctx context.Context, conn *engine.Conn, i runtime.Image, edit func(*notesFile)) error {
	in, err := inspect(ctx, conn, i.ID)
	if err != nil {
		return err
	}

	return s.notes.edit(conn.System.ID, func(notes *notesFile) {
		notes.addIDs(cmp.Or(in.content.Hash, in.ID), slices.Concat(i.OtherIDs, []string{i.ID}))
		edit(notes)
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
	return s.tryReferences(name, func(ref string) error { return CheckPlatform(ctx, conn, ref) })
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
