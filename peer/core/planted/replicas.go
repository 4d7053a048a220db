package planted

// The bugs in the rules for replicas and failover.
const (
	ForgetsDemand Bug = iota + 100
)

// ForgetsDemand reports whether the node replicates a volume only while a job asks for that.
func (b Bug) ForgetsDemand() bool { return b == ForgetsDemand }
