package world

// ClockState says what the other nodes make of the clock of this one.
type ClockState int

// The states of a clock.
const (
	ClockUnconfirmed ClockState = iota // no majority says either: the node is alone, the clocks fall into halves, or nobody answers
	ClockRight                         // a majority agrees with it
	ClockWrong                         // a majority does not
	ClockUnchecked                     // the node has just started, or its clock was set, and it is about to ask
)

// Usable reports whether a node may act because of what its clock says.
func (s ClockState) Usable() bool { return s == ClockRight || s == ClockUnconfirmed }
