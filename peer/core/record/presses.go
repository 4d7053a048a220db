package record

// IsFirst reports whether the record is about the first attempt at a slot, which has neither ended nor restarted.
func (a *Assignment) IsFirst() bool { return a.Epoch() <= 1 && a.State.Live() && a.Restarts == 0 }
