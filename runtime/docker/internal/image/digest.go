package image

import (
	"context"
	"fmt"
	"slices"

	cerrdefs "github.com/containerd/errdefs"

	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

// Digest asks the registry of an image what it has under that name. If the registry has a list of
// images for several platforms, that is the digest of the list, so each node gets its own image.
//
// An image that came from no registry has no digest. If it was transferred between nodes, Digest returns its
// ID, by which they find it. Otherwise it returns "" for an image that was built or loaded here. Its name may be in
// the registry too, with something older.
func (s *Store) Digest(ctx context.Context, image string) (digest string, err error) {
	isLocal := false
	if _, pinned := split(image); pinned == "" {
		err = s.engine.Do(ctx, 0, func(ctx context.Context, conn *engine.Conn) (err error) {
			digest, isLocal, err = s.localPin(ctx, conn, image)
			return err
		})
	}

	if err == nil && !isLocal {
		digest, err = s.TagDigest(ctx, image)
	}
	if err != nil {
		return "", fmt.Errorf("image %s: %w", image, err)
	}
	return digest, nil
}

// localPin reports whether the engine has an image with that tag which came from no registry. If that image was transferred between nodes,
// it also returns its ID. It fails if only the registry can tell, and does not answer.
func (s *Store) localPin(ctx context.Context, conn *engine.Conn, tag string) (id string, isLocal bool, err error) {
	in, err := conn.ImageInspect(ctx, tag)
	if cerrdefs.IsNotFound(err) {
		return "", false, nil
	}
	if err != nil {
		return "", false, err
	}

	o := s.originOf(ctx, conn, in.ID, in.RepoDigests)

	// If a user has pushed this very image, it is the right one also if the registry is down.
	wasPushed := s.notes.namedID(tag) == in.ID
	if wasPushed {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, originTime)
		defer cancel()
	}

	isOfTag := func(name string) bool { return sameRepository(name, tag) }
	inRegistry := slices.ContainsFunc(o.digests, isOfTag)
	if at := slices.IndexFunc(o.unverified, isOfTag); at >= 0 {
		inRegistry, err = s.verify(ctx, conn, in.ID, o.unverified[at])
	}

	switch {
	case inRegistry:
		return "", false, nil
	case wasPushed:
		return in.ID, true, nil
	}
	return "", err == nil, err
}
