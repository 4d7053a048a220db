package image

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	imagetypes "github.com/docker/docker/api/types/image"

	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

// List lists the images of the engine. It asks no registry.
func (s *Store) List(ctx context.Context) (images []runtime.ListedImage, err error) {
	err = s.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) error {
		all, err := conn.ImageList(ctx, imagetypes.ListOptions{})
		images = nil
		for _, one := range all {
			images = append(images, s.listed(ctx, conn, one))
		}
		return errors.Join(err, ctx.Err())
	})
	return images, err
}

func (s *Store) listed(ctx context.Context, conn *engine.Conn, in imagetypes.Summary) runtime.ListedImage {
	isNone := func(name string) bool { return strings.HasPrefix(name, "<none>") } // how engines before 25 write that there is no name
	digests := slices.DeleteFunc(in.RepoDigests, func(name string) bool { return isNone(name) || name == in.ID })
	o := s.originOf(ctx, conn, in.ID, digests)
	out := runtime.ListedImage{
		ID: in.ID, OtherIDs: s.notes.otherIDs(in.ID), Tags: slices.DeleteFunc(in.RepoTags, isNone), Digests: o.digests,
		Size: in.Size,
	}
	out.PulledFor, out.PushedAt = s.notes.arrivalOf(in.ID)
	if in.Created > 0 { // the engine does not know the time of an incomplete image
		out.Created = time.Unix(in.Created, 0).UTC()
	}

	// An image that went from node to node counts as a local one until a registry confirms it.
	if len(o.digests) == 0 && !s.notes.wasTransferred(in.ID) {
		out.Digests = o.unverified
		out.Unverified = len(o.unverified) > 0
	}

	// Only the exact time tells which of two builds is the later one. The list has whole seconds.
	if len(o.digests) == 0 {
		exact, _ := inspect(ctx, conn, in.ID) // it may have been removed meanwhile
		out.Content = exact.content.Hash
		if created, err := time.Parse(time.RFC3339Nano, exact.Created); err == nil {
			out.Created = created.UTC()
		}
	}
	return out
}
