package planted

// The bugs in the gate before each start.
const (
	SkipsGate Bug = 770 + iota
	StartsOnOldData
)

// SkipsGate reports whether the node starts a task whatever its mounts have, and wherever its volumes are.
func (b Bug) SkipsGate() bool { return b == SkipsGate }

// StartsOnOldData reports whether the node starts a task of which it has only data that were left or given up.
func (b Bug) StartsOnOldData() bool { return b == StartsOnOldData }
