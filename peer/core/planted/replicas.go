package planted

// The bugs in the rules for replicas and failover.
const (
	ForgetsDemand Bug = iota + 100
	YieldsToOldPrimary
	PromotesUnfit
)

// ForgetsDemand reports whether the node replicates a volume only while a job asks for that.
func (b Bug) ForgetsDemand() bool { return b == ForgetsDemand }

// YieldsToOldPrimary reports whether the node's records of a failover can lose to what the old primary writes meanwhile.
func (b Bug) YieldsToOldPrimary() bool { return b == YieldsToOldPrimary }

// PromotesUnfit reports whether the node promotes its replicas although it would not bid for their tasks.
func (b Bug) PromotesUnfit() bool { return b == PromotesUnfit }
