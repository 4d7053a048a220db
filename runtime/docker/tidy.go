package docker

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/image"

	"github.com/exitae337/orchestergo/api"
)

// Tidy removes images that this agent has pulled and that nothing has needed for the time keep, or
// sooner if the engine's disk is short. Needed are the images that jobs need. It returns how many
// bytes that gave. Call it every few minutes, since it only sees what is needed at the moment.
func (d *Driver) Tidy(ctx context.Context, needed []string, keep time.Duration) (freed int64, err error) {
	if d.pulled.path == "" {
		return 0, nil
	}
	var remove []image.Summary
	err = d.engine.do(ctx, callTime, func(ctx context.Context, l *connection) error {
		s, err := d.takeStock(ctx, l)
		if err != nil {
			return err
		}
		s.Needed = slices.Clone(needed)
		for _, name := range needed {
			s.Needed = append(s.Needed, d.pulled.idOf(name))
		}
		if err := d.pulled.edit(l.id, func(notes *pulledFile) {
			notes.Images, remove = unneeded(notes.Images, s, keep)
			maps.DeleteFunc(notes.Names, func(_, id string) bool {
				return !slices.ContainsFunc(s.Images, func(i image.Summary) bool { return i.ID == id })
			})
		}); err != nil { // the disk may be full, which is what this is for
			d.cfg.Log.WithError(err).Warn("the notes about pulled images cannot be saved")
		}
		return nil
	})
	if err != nil {
		return 0, fmt.Errorf("find images that nothing needs: %w", err)
	}
	for _, i := range remove {
		if d.removeImage(ctx, i) {
			freed += ownSize(i)
		}
	}
	return freed, nil
}

// RemoveFiles removes the images with files to mount that this agent has brought. It is for a node that leaves its
// cluster. If other nodes of the cluster have tasks on this engine, the images stay, since those may need them.
func (d *Driver) RemoveFiles(ctx context.Context) error {
	others, err := d.Siblings(ctx)
	if err != nil || len(others) > 0 || d.pulled.path == "" {
		return err
	}
	var remove []image.Summary
	err = d.engine.do(ctx, callTime, func(ctx context.Context, l *connection) error {
		all, err := l.ImageList(ctx, image.ListOptions{})
		if err != nil {
			return err
		}
		return d.pulled.edit(l.id, func(notes *pulledFile) {
			remove = slices.DeleteFunc(all, func(i image.Summary) bool {
				return !hasFiles(i) || !slices.ContainsFunc(notes.Images, func(n pulledImage) bool { return n.ID == i.ID && n.gave(i) })
			})
		})
	})
	for _, i := range remove {
		d.removeImage(ctx, i)
	}
	return err
}

// takeStock asks the engine what it has.
func (d *Driver) takeStock(ctx context.Context, l *connection) (s sight, err error) {
	s = sight{Now: time.Now(), Used: map[string]bool{}}
	if s.Images, err = l.ImageList(ctx, image.ListOptions{SharedSize: true}); err != nil {
		return s, err
	}
	containers, err := l.ContainerList(ctx, container.ListOptions{All: true})
	for _, c := range containers {
		s.Used[c.ImageID] = true
	}
	s.Free, s.Total = d.disk(l)
	return s, err
}

// removeImage removes an image, and reports whether it is gone. Without force the engine refuses
// that if a container or another image has come to need it meanwhile.
func (d *Driver) removeImage(ctx context.Context, i image.Summary) bool {
	names := i.RepoTags
	if len(names) == 0 || strings.HasPrefix(names[0], "<none>") { // its tag has moved
		names = i.RepoDigests
	}
	log := d.cfg.Log.WithField("image", strings.Join(names, " ")).WithField("id", i.ID)
	err := d.engine.do(ctx, removeTime, func(ctx context.Context, l *connection) error {
		for _, tag := range i.RepoTags[min(1, len(i.RepoTags)):] { // by its ID an engine only removes an image that has one tag
			if _, err := l.ImageRemove(ctx, tag, image.RemoveOptions{}); err != nil {
				return err
			}
		}
		_, err := l.ImageRemove(ctx, i.ID, image.RemoveOptions{})
		return err
	})
	d.images.forget()
	switch {
	case err == nil:
		log.WithField("freed", api.Bytes(ownSize(i)).String()).Info("removed an image that no job needs any more")
	case cerrdefs.IsConflict(err):
		log.WithError(err).Debug("an image that no job needs is in use")
	case !cerrdefs.IsNotFound(err):
		log.WithError(err).Warn("an image that no job needs cannot be removed")
	}
	return err == nil
}
