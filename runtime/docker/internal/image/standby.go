package image

import (
	"context"
	"slices"
	"time"

	imagetypes "github.com/docker/docker/api/types/image"

	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

// A standby copy is an image that this agent has fetched only in case of a failover. It becomes an ordinary image when a container uses
// it, when it is pushed to this node, or when somebody gives it another name.

// MarkStandby notes that the images of these names are standby copies, if this agent has brought them since the given time.
func (s *Store) MarkStandby(ctx context.Context, names []string, since time.Time) error {
	return s.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) error {
		ids := map[string]bool{}
		for _, name := range names {
			in, err := s.Inspect(ctx, conn, name)
			if err != nil {
				return err
			}
			ids[in.ID] = true
		}

		return s.notes.edit(conn.System.ID, func(notes *notesFile) {
			for i, n := range notes.Images {
				isNew := ids[n.ID] && !n.broughtAt.Before(since) // a new name may lead to an image that was here already
				notes.Images[i].Standby = n.Standby || isNew
			}
		})
	})
}

// ListStandby returns the standby copies, each with those of the names that refer to it.
func (s *Store) ListStandby(ctx context.Context, names []string) (copies []runtime.StandbyCopy, err error) {
	found, err := s.findStandby(ctx)
	for _, i := range found {
		c := runtime.StandbyCopy{ID: i.ID, Pinned: "standby@" + i.ID, Size: ownSize(i)}
		if digests := s.notes.digestsOf(i.ID, slices.Clone(i.RepoDigests)); len(digests) > 0 {
			c.Pinned = digests[0]
		}

		for _, name := range names {
			if slices.ContainsFunc(s.withIDs([]string{name}), func(ref string) bool { return refersTo(ref, i) }) {
				c.Names = append(c.Names, name)
			}
		}
		copies = append(copies, c)
	}
	return copies, err
}

// RemoveStandby removes the image with that ID if it is still a standby copy, and reports whether it did.
func (s *Store) RemoveStandby(ctx context.Context, id string) (removed bool, err error) {
	found, err := s.findStandby(ctx)
	at := slices.IndexFunc(found, func(i imagetypes.Summary) bool { return i.ID == id })
	if at < 0 || !s.removeImage(ctx, found[at]) {
		return false, err
	}

	// The note must not apply to the same image if a user or a task brings it back. It is dropped even if the file cannot be saved.
	_ = s.engine.Do(ctx, engine.CallTime, func(_ context.Context, conn *engine.Conn) error {
		return s.notes.edit(conn.System.ID, func(notes *notesFile) {
			notes.Images = slices.DeleteFunc(notes.Images, func(n note) bool { return n.ID == id })
		})
	})
	return true, nil
}

// findStandby returns the engine's standby copies. It does not query the engine if the notes have none.
func (s *Store) findStandby(ctx context.Context) (found []imagetypes.Summary, err error) {
	if !s.notes.hasStandby(func(string) bool { return true }) {
		return nil, nil
	}

	err = s.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) error {
		inv, err := s.takeInventory(ctx, conn)
		if err != nil {
			return err
		}

		// A full disk may keep the notes from being saved, which must not keep the copies from being removed.
		_ = s.notes.edit(conn.System.ID, func(notes *notesFile) { found = updateStandby(notes.Images, inv) })
		return nil
	})
	return found, err
}

// updateStandby unmarks the notes of images that are no longer standby copies, and returns the images that still are.
func updateStandby(notes []note, inv inventory) (copies []imagetypes.Summary) {
	for at, n := range notes {
		if !n.Standby || n.broughtAt.After(inv.Now) { // the inventory may be older than the image
			continue
		}

		found := slices.IndexFunc(inv.Images, func(i imagetypes.Summary) bool { return i.ID == n.ID })
		notes[at].Standby = found >= 0 && !inv.Used[n.ID] && n.coversNames(inv.Images[found])
		if notes[at].Standby {
			copies = append(copies, inv.Images[found])
		}
	}
	return copies
}

// hasStandby reports whether an image with a matching ID is marked as a standby copy.
func (p *notebook) hasStandby(matches func(id string) bool) (found bool) {
	p.read(func(notes notesFile) {
		found = slices.ContainsFunc(notes.Images, func(n note) bool { return n.Standby && matches(n.ID) })
	})
	return found
}

// unmarkStandby makes the image with that ID an ordinary one.
func (f *notesFile) unmarkStandby(id string) {
	for i, n := range f.Images {
		f.Images[i].Standby = n.Standby && n.ID != id
	}
}
