package planted

// ForgetsAnonymous is the bug in the rules for anonymous volumes.
const ForgetsAnonymous Bug = 900

// ForgetsAnonymous reports whether the node places and moves tasks without regard to the records of their anonymous volumes.
func (b Bug) ForgetsAnonymous() bool { return b == ForgetsAnonymous }
