package reason

// The risks of removing a node.
const (
	RemovalForks     Code = "volume %s could get a second writer: this node sees no majority, and %s may only be cut off from it"
	RemovalForksHint Code = "make sure that the unreachable nodes are shut down, or the writes of one side will be set aside"
)
