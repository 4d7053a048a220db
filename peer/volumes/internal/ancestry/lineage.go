package ancestry

import (
	"math/rand/v2"
	"slices"

	"github.com/exitae337/orchestergo/peer/volumes/paths"
)

// maxMoves limits the length of a lineage. The oldest moves are forgotten.
const maxMoves = 256

// A Move is the random ID of one move of a volume. Zero is none.
type Move uint64

// A Lineage lists the moves that some data has been through, oldest first.
type Lineage []Move

// Has reports whether the data descends from what was sent in that move.
func (l Lineage) Has(m Move) bool { return m != 0 && slices.Contains(l, m) }

// storedLineage is the content of [paths.LineageFile]. It is encoded with gob, so its fields must not change.
type storedLineage struct {
	Identity    string // the paths.Parent.Identity of the data directory
	Moves       Lineage
	Fingerprint string // of the data when this node sent it in the last of Moves; "" if it has not sent it
}

// loadLineage reads the recorded moves of a volume between nodes. If there is no record for the current data directory,
// only the Identity of the result is set.
func loadLineage(parent *paths.Parent) (storedLineage, error) {
	identity, err := parent.Identity()
	if err != nil {
		return storedLineage{}, err
	}
	empty := storedLineage{Identity: identity}

	var stored storedLineage
	found, err := parent.LoadMeta(paths.LineageFile, &stored)
	if err != nil {
		return empty, err
	}
	if !found || stored.Identity != identity {
		return empty, nil
	}
	return stored, nil
}

// LoadLineage returns the lineage of a volume's data. It is empty if the data was never moved, or its directory has been replaced.
func LoadLineage(p *paths.Parent) (Lineage, error) {
	s, err := loadLineage(p)
	return s.Moves, err
}

// SaveLineage stores the lineage of data that has just been installed in a volume.
func SaveLineage(p *paths.Parent, l Lineage) error {
	if len(l) == 0 {
		return p.RemoveMeta(paths.LineageFile)
	}

	id, err := p.Identity()
	if err != nil {
		return err
	}
	return p.SaveMeta(paths.LineageFile, storedLineage{Identity: id, Moves: l})
}

// AddMove records that a volume is being moved to another node, along with a fingerprint of its files. It returns the IDs
// of the volume's moves, which travel with the data. Call it before the final sync, so that any write that the sync misses
// changes the fingerprint.
func AddMove(parent *paths.Parent) (Lineage, error) {
	stored, err := loadLineage(parent)
	if err != nil {
		return nil, err
	}
	stored.Fingerprint, err = parent.Fingerprint(parent.Data)
	if err != nil {
		return nil, err
	}

	stored.Moves = append(stored.Moves, Move(rand.Uint64()))
	if excess := len(stored.Moves) - maxMoves; excess > 0 {
		stored.Moves = stored.Moves[excess:]
	}
	return stored.Moves, parent.SaveMeta(paths.LineageFile, stored)
}

// WasLeftBefore reports whether this node has sent a volume's data away, and the data has not been
// through the move that brought the volume back. The host was then restored to an earlier state.
func WasLeftBefore(parent *paths.Parent, arrival Move) (bool, error) {
	stored, err := loadLineage(parent)
	isComplete := len(stored.Moves) < maxMoves
	return stored.Fingerprint != "" && isComplete && !stored.Moves.Has(arrival), err
}

// SupersededBy checks whether the local data of a volume is just a leftover from moving it to another node, and so is safe
// to replace. newer lists the moves that the replacement has been through. It returns the ID of the move that left the
// data behind, or zero if there is no proof.
func SupersededBy(parent *paths.Parent, newer Lineage) Move {
	stored, err := loadLineage(parent)
	if err != nil {
		return 0
	}
	if stored.Fingerprint == "" || len(stored.Moves) == 0 {
		return 0 // this node has not sent the data
	}

	lastMove := stored.Moves[len(stored.Moves)-1]
	if !newer.Has(lastMove) {
		return 0
	}

	// The data must be unchanged since it was sent. This check walks the whole tree.
	current, err := parent.Fingerprint(parent.Data)
	if err != nil || current != stored.Fingerprint {
		return 0
	}
	return lastMove
}
