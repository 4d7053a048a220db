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

// loadLineage returns the stored lineage of a volume's current data directory.
// If there is none, only the Identity of the result is set.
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

// AddMove records a new move with the volume's current fingerprint, and returns the lineage for the receiver.
// It must be called before the final round, so that any write that the round misses changes the fingerprint.
func AddMove(p *paths.Parent) (Lineage, error) {
	stored, err := loadLineage(p)
	if err != nil {
		return nil, err
	}
	stored.Fingerprint, err = p.Fingerprint(p.Data)
	if err != nil {
		return nil, err
	}

	stored.Moves = append(stored.Moves, Move(rand.Uint64()))
	if excess := len(stored.Moves) - maxMoves; excess > 0 {
		stored.Moves = stored.Moves[excess:]
	}
	return stored.Moves, p.SaveMeta(paths.LineageFile, stored)
}

// SupersededBy checks whether the data of a volume is only an earlier state of data with the lineage newer.
// If so, it returns the move that proves it. Otherwise, and after an error, it returns zero.
func SupersededBy(p *paths.Parent, newer Lineage) Move {
	stored, err := loadLineage(p)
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
	current, err := p.Fingerprint(p.Data)
	if err != nil || current != stored.Fingerprint {
		return 0
	}
	return lastMove
}
