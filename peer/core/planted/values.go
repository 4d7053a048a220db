package planted

// CollectsInPartition is the bug in the rules for deployed values.
const CollectsInPartition Bug = 780

// CollectsInPartition reports whether the node removes deployed values that a member which is away may need.
func (b Bug) CollectsInPartition() bool { return b == CollectsInPartition }
