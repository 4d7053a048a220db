package action

import "time"

// Listing is what the drivers have said about the containers of a node. It never changes.
type Listing struct {
	Containers []Container
	Unlisted   map[string]bool // the drivers that did not answer: their containers are those of the list before
	At         time.Time       // when the drivers were asked; zero before the first list
}

// Complete reports whether all drivers have listed their containers.
func (l Listing) Complete() bool { return !l.At.IsZero() && len(l.Unlisted) == 0 }
