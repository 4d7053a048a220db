package reason

// Why the view of a node is not current. The first fact is its name.
const (
	StaleAfterBoot   Code = "node %s has just started, and waits to hear from %s until %s, so that nothing runs twice"
	StaleAfterStall  Code = "node %s was asleep or stalled, and waits to hear from %s until %s, so that nothing runs twice"
	StaleBehindRelay Code = "node %s waits for the members behind its relay %s, which restarts, so that nothing runs twice"
)

// NodeAndMore names one of several nodes, and counts the others.
const NodeAndMore Code = "%s and %d more"
