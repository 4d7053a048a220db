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

// loadLineage returns what is stored for the present data directory of a volume, or only its identity.
func loadLineage(p *paths.Parent) (storedLineage, error) {
	id, err := p.Identity()
	if err != nil {
		return storedLineage{}, err
	}

	var s storedLineage
	ok, err := p.LoadMeta(paths.LineageFile, &s)
	if !ok || s.Identity != id {
		return storedLineage{Identity: id}, err
	}
	return s, nil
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

// AddMove records that the volume is about to be sent as it is now, and returns the lineage for the receiver. It has to precede the final
// round, so that a write which that round misses changes the fingerprint.
func AddMove(p *paths.Parent) (Lineage, error) {
	s, err := loadLineage(p)
	if err != nil {
		return nil, err
	}
	s.Fingerprint, err = p.Fingerprint(p.Data)
	if err != nil {
		return nil, err
	}

	s.Moves = append(s.Moves, Move(rand.Uint64()))
	s.Moves = s.Moves[max(0, len(s.Moves)-maxMoves):]
	return s.Moves, p.SaveMeta(paths.LineageFile, s)
}

// SupersededBy returns the move in which this node sent the data of a volume, if that data is unchanged since and the lineage of newer
// data has the move. In any other case, also after an error, it returns zero. It may walk the whole tree.
func SupersededBy(p *paths.Parent, newer Lineage) Move {
	s, err := loadLineage(p)
	if err != nil || s.Fingerprint == "" || len(s.Moves) == 0 {
		return 0
	}

	last := s.Moves[len(s.Moves)-1]
	if !newer.Has(last) {
		return 0
	}
	if now, err := p.Fingerprint(p.Data); err != nil || now != s.Fingerprint {
		return 0
	}
	return last
}
