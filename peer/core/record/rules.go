package record

import (
	"github.com/exitae337/orchestergo/gossip"
)

// Rules tells the replicated table how records depend on each other, and which can be quarantined, see [Traits].
func Rules() gossip.Rules {
	return gossip.Rules{Parent: parentOf, Keep: shouldKeep, Created: createdAt}
}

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

// shouldKeep reports whether a record should stay in the table. Some records have a parent, as a task has its job. They
// are dropped when the parent is gone or has been recreated.
func shouldKeep(r, parent gossip.Record) bool {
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
