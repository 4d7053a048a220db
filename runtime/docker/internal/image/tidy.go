package image

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	imagetypes "github.com/docker/docker/api/types/image"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

// Tidy removes the images that this agent has brought and that nothing has needed for the duration keep, or sooner if the engine's disk
// is nearly full. needed has the names of the images that jobs need now, and spare those that go only if the disk is still nearly
// full, the last first. Tidy returns how many bytes it freed. Call it every few minutes, since it knows nothing of what was needed
// between its calls.
func (s *Store) Tidy(ctx context.Context, needed, spare []string, keep time.Duration) (freed int64, err error) {
	if s.notes.path == "" {
		return 0, nil
	}
	var remove []imagetypes.Summary
	err = s.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) error {
		inv, err := s.takeInventory(ctx, conn)
		if err != nil {
			return err
		}
		inv.Needed, inv.Spare = s.withIDs(needed), s.withIDs(spare)
		if err := s.notes.edit(conn.System.ID, func(notes *notesFile) {
			notes.Images, remove = unneeded(notes.Images, inv, keep)
			notes.forgetNames(namesOf(inv.Images))
		}); err != nil { // the disk may be full, which is what this is for
			s.log.WithError(err).Warn("failed to save the list of pulled images")
		}
		return nil
	})
	if err != nil {
		return 0, fmt.Errorf("cannot find unused images: %w", err)
	}
	for _, i := range remove {
		if s.removeImage(ctx, i) {
			freed += ownSize(i)
		}
	}
	return freed, nil
}

// withIDs returns the names of images, each followed by the IDs that it may stand for if the image came from another node.
func (s *Store) withIDs(names []string) (out []string) {
	for _, name := range names {
		out = append(out, name)
		out = append(out, s.notes.idsOf(name)...)
	}
	return out
}

// RemoveFiles removes the images in which orch deploy has packed files to mount, if this agent has brought them, whether jobs need them
// or not. Images that a container uses stay.
func (s *Store) RemoveFiles(ctx context.Context) error {
	if s.notes.path == "" {
		return nil
	}
	var remove []imagetypes.Summary
	err := s.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) error {
		all, err := conn.ImageList(ctx, imagetypes.ListOptions{})
		if err != nil {
			return err
		}
		return s.notes.edit(conn.System.ID, func(notes *notesFile) {
			remove = slices.DeleteFunc(all, func(i imagetypes.Summary) bool {
				return !hasFiles(i) || !slices.ContainsFunc(notes.Images, func(n note) bool { return n.ID == i.ID && n.coversNames(i) })
			})
		})
	})
	for _, i := range remove {
		s.removeImage(ctx, i)
	}
	return err
}

// takeInventory asks the engine for its images, which of them containers use, and how full its disk is. It leaves Needed and Spare empty.
func (s *Store) takeInventory(ctx context.Context, conn *engine.Conn) (inv inventory, err error) {
	inv = inventory{Now: time.Now(), Used: map[string]bool{}}
	inv.Images, err = conn.ImageList(ctx, imagetypes.ListOptions{SharedSize: true})
	if err != nil {
		return inv, err
	}
	containers, err := conn.ContainerList(ctx, container.ListOptions{All: true})
	for _, c := range containers {
		inv.Used[c.ImageID] = true
	}
	inv.Free, inv.Total = s.disk(conn)
	return inv, err
}

// removeImage removes an image, and reports whether it is gone. Without force the engine refuses
// that if a container or another image has come to need it meanwhile.
func (s *Store) removeImage(ctx context.Context, i imagetypes.Summary) bool {
	names := i.RepoTags
	if len(names) == 0 || strings.HasPrefix(names[0], "<none>") { // its tag has moved
		names = i.RepoDigests
	}
	log := s.log.WithField("image", strings.Join(names, " ")).WithField("id", i.ID)
	err := s.engine.Do(ctx, engine.RemoveTime, func(ctx context.Context, conn *engine.Conn) error {
		for _, tag := range i.RepoTags[min(1, len(i.RepoTags)):] { // by its ID an engine only removes an image that has one tag
			if _, err := conn.ImageRemove(ctx, tag, imagetypes.RemoveOptions{}); err != nil {
				return err
			}
		}
		_, err := conn.ImageRemove(ctx, i.ID, imagetypes.RemoveOptions{})
		return err
	})
	s.list.forget()
	switch {
	case err == nil:
		log.WithField("freed", api.Bytes(ownSize(i)).String()).Info("removed an unused image")
	case cerrdefs.IsConflict(err):
		log.WithError(err).Debug("cannot remove an unneeded image because it is in use")
	case !cerrdefs.IsNotFound(err):
		log.WithError(err).Warn("failed to remove an unused image")
	}
	return err == nil
}
