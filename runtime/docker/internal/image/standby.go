package image

import (
	"cmp"
	"context"
	"slices"

	imagetypes "github.com/docker/docker/api/types/image"

	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

// A standby copy is an image that this agent has fetched only in case of a failover. It is the first image to go when the disk fills.

// MarkStandby notes that the images of these names are standby copies, if this agent has brought them.
func (s *Store) MarkStandby(ctx context.Context, names []string) error {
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
				notes.Images[i].Standby = n.Standby || ids[n.ID]
			}
		})
	})
}

// RemoveStandby removes standby copies while the disk is nearly full, except those with the given names. It returns the freed bytes.
func (s *Store) RemoveStandby(ctx context.Context, except []string) (freed int64, err error) {
	var remove []imagetypes.Summary
	err = s.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) error {
		if !isLow(s.disk(conn)) {
			return nil
		}

		inv, err := s.takeInventory(ctx, conn)
		if err != nil {
			return err
		}
		inv.Needed = s.withIDs(except)
		return s.notes.edit(conn.System.ID, func(notes *notesFile) { remove = surplusStandby(notes.Images, inv) })
	})

	for _, i := range remove {
		if s.removeImage(ctx, i) {
			freed += ownSize(i)
		}
	}
	return freed, err
}

// surplusStandby returns the standby copies to remove until the disk has room, the largest first.
func surplusStandby(notes []note, inv inventory) (remove []imagetypes.Summary) {
	largestFirst := func(a, b imagetypes.Summary) int { return cmp.Compare(ownSize(b), ownSize(a)) }
	for _, i := range slices.SortedFunc(slices.Values(inv.Images), largestFirst) {
		isStandby := slices.ContainsFunc(notes, func(n note) bool { return n.ID == i.ID && n.Standby && n.coversNames(i) })
		if isStandby && !inv.needs(i) && isLow(inv.Free, inv.Total) {
			remove = append(remove, i)
			inv.Free += uint64(ownSize(i))
		}
	}
	return remove
}
