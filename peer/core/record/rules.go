package record

import (
	"github.com/exitae337/orchestergo/gossip"
)

// Rules tells the replicated table how records depend on each other, and which can be quarantined, see [Traits].
func Rules() gossip.Rules { return gossip.Rules{Parent: parentOf, Keep: keeps, Created: createdAt} }

// parentOf returns the key of the parent of the record with that key, or "".
func parentOf(key string) string {
	t := traitsOf(key)
	if t.Parent == nil {
		return ""
	}
	parent, _, err := t.Parent(key)
	if err != nil {
		return ""
	}
	return parent
}

// keeps reports whether a record should stay in the table. A record that depends on a parent stays only while that
// parent exists with the same incarnation.
func keeps(r, parent gossip.Record) bool {
	traits := traitsOf(r.Key)
	if traits.Parent == nil {
		return true
	}
	if parent.Key == "" {
		return false // the parent is missing
	}

	_, incarnation, err := traits.Parent(r.Key)
	return err == nil && incarnationOf(parent) == incarnation
}

// createdAt returns when the object that a record describes was created. It returns false if the record cannot be quarantined.
func createdAt(r gossip.Record) (int64, bool) {
	t := traitsOf(r.Key)
	if r.Removed || t.Created == nil {
		return 0, false
	}
	return t.Created(r), true
}
