package planted

// The bugs in the rules for hooks. The method of [Bug] with the same name describes each.
const (
	HooksOutlastLease Bug = 700 + iota
)

// HooksOutlastLease reports whether the node lets the hooks of a task run although its lease ends.
func (b Bug) HooksOutlastLease() bool { return b == HooksOutlastLease }
