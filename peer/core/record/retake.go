package record

import "cmp"

// OwnedSince returns the epoch since which the owner has had the slot.
func (a *Assignment) OwnedSince() uint64 { return cmp.Or(a.Since, a.Ran()) }
