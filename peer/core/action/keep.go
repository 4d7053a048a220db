package action

import "github.com/exitae337/orchestergo/peer/core/reason"

// ElsewhereError says that an attempt was not started, since another node has the data of its slot.
type ElsewhereError struct{ Why *reason.Reason }

func (e ElsewhereError) Error() string { return e.Why.String() }
