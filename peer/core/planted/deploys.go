package planted

// The bugs in the rules for the lock of a project, and for time limits.
const (
	SharesLock Bug = 790 + iota
	CollectsDuringDeploy
	IgnoresTimeLimit
)

// SharesLock reports whether the node grants the lock of a project although another deploy holds it.
func (b Bug) SharesLock() bool { return b == SharesLock }

// CollectsDuringDeploy reports whether the node removes deployed values although a deploy holds the lock of their project.
func (b Bug) CollectsDuringDeploy() bool { return b == CollectsDuringDeploy }

// IgnoresTimeLimit reports whether the node lets a task run beyond the time limit of its job.
func (b Bug) IgnoresTimeLimit() bool { return b == IgnoresTimeLimit }
