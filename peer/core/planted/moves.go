package planted

// The bugs that leave volumes behind. The method of [Bug] with the same name describes each.
const (
	MovesAllOrNothing Bug = 200 + iota
	ForgetsIdleVolumes
)

// MovesAllOrNothing reports whether a move sends no volume if its target has one of them.
func (b Bug) MovesAllOrNothing() bool { return b == MovesAllOrNothing }

// ForgetsIdleVolumes reports whether a node counts as empty although it has volumes of jobs that do not run.
func (b Bug) ForgetsIdleVolumes() bool { return b == ForgetsIdleVolumes }
