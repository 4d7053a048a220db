package image

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"sync"

	cerrdefs "github.com/containerd/errdefs"
	imagetypes "github.com/docker/docker/api/types/image"
	"github.com/docker/docker/api/types/versions"
	"github.com/docker/docker/client"

	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
	"github.com/exitae337/orchestergo/runtime/oci"
)

// manifestsAPI is the first version of the engine's API that tells whether the containerd store has all blobs of an image: Docker 28.
const manifestsAPI = "1.48"

// An inspection is what the engine reports about one image.
type inspection struct {
	imagetypes.InspectResponse
	content oci.Content
}

// inspect inspects the image that the engine knows by ref.
func inspect(ctx context.Context, conn *engine.Conn, ref string) (inspection, error) {
	var raw bytes.Buffer
	options := []client.ImageInspectOption{client.ImageInspectWithRawResponse(&raw)}
	if usesContainerd(conn) && listsManifests(conn) {
		options = append(options, client.ImageInspectWithManifests(true))
	}

	response, err := conn.ImageInspect(ctx, ref, options...)
	if err != nil {
		return inspection{}, err
	}
	content, err := oci.ContentOf(raw.Bytes())
	return inspection{response, content}, err
}

func usesContainerd(conn *engine.Conn) bool { return locationOf(conn.System).snapshotter != "" }

func listsManifests(conn *engine.Conn) bool {
	return versions.GreaterThanOrEqualTo(conn.ClientVersion(), manifestsAPI)
}

// isIncomplete reports whether the engine lacks blobs of the image, so that it cannot save it. It may be able to run it all the same.
func (in inspection) isIncomplete() bool {
	isWhole := func(m imagetypes.ManifestSummary) bool { return m.Available && m.ImageData != nil }
	return len(in.Manifests) > 0 && !slices.ContainsFunc(in.Manifests, isWhole)
}

// contentCache has the content of each image of the engine, by ID. An entry is never outdated, since the ID is a hash.
type contentCache struct {
	mu   sync.Mutex
	byID map[string]oci.Content // replaced, never changed
}

// contents returns the content of each image that the engine has now, by ID.
func (s *Store) contents(ctx context.Context, conn *engine.Conn) (map[string]oci.Content, error) {
	list, err := conn.ImageList(ctx, imagetypes.ListOptions{})
	if err != nil {
		return nil, err
	}

	s.cache.mu.Lock()
	known := s.cache.byID
	s.cache.mu.Unlock()

	all := make(map[string]oci.Content, len(list))
	for _, summary := range list {
		if content, ok := known[summary.ID]; ok {
			all[summary.ID] = content
		} else if in, err := inspect(ctx, conn, summary.ID); err == nil && in.content.Hash != "" { // it may be removed, or incomplete
			all[summary.ID] = in.content
		}
	}

	s.cache.mu.Lock()
	s.cache.byID = all
	s.cache.mu.Unlock()
	return all, ctx.Err()
}

// FindContent returns an image with that content hash which the engine can save, or an error that wraps runtime.ErrNoImage.
func (s *Store) FindContent(ctx context.Context, hash string) (found runtime.Image, err error) {
	err = s.engine.Do(ctx, searchTime, func(ctx context.Context, conn *engine.Conn) error {
		all, err := s.contents(ctx, conn)
		if err != nil {
			return err
		}

		for id, content := range all {
			if content.Hash != hash {
				continue
			}
			in, err := inspect(ctx, conn, id)
			if err == nil && !in.isIncomplete() {
				found = s.describe(ctx, conn, in)
				return nil
			}
			if err != nil && !cerrdefs.IsNotFound(err) {
				return err
			}
		}
		return fmt.Errorf("content %s: %w", hash, runtime.ErrNoImage)
	})
	return found, err
}

// CountLayers returns how many of the lowest of these layers an archive can leave out, because the engine has them.
func (s *Store) CountLayers(ctx context.Context, layers []string) (count int, err error) {
	err = s.engine.Do(ctx, searchTime, func(ctx context.Context, conn *engine.Conn) error {
		if usesContainerd(conn) && !listsManifests(conn) { // Load could not check that the result is complete
			return nil
		}
		all, err := s.contents(ctx, conn)
		if err != nil {
			return err
		}

		for id, content := range all {
			shared := content.SharedLayers(layers)
			if shared <= count {
				continue
			}
			if in, err := inspect(ctx, conn, id); err == nil && !in.isIncomplete() {
				count = shared
			}
		}
		return ctx.Err()
	})
	return count, err
}
