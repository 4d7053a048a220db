package members

// Standing says whether a boot counts as its node. Machines that were cloned have the same key, and so the same ID, but only
// one of them can be the node.
type Standing string

// The standings. A boot gossips one of the first three.
const (
	Original Standing = "o" // it counts as the node
	Checking Standing = "w" // it has a new address, and does not know yet whether the node lives on elsewhere
	Clone    Standing = "c" // it has met the original

	Unsaid Standing = ""  // it runs a release that knows no standings
	Rival  Standing = "r" // the same, and it was seen beside a boot at the address that the node has on record
)

// Apart reports whether a boot of that standing is kept apart from the cluster. It takes part in gossip, and in nothing else.
func (s Standing) Apart() bool { return s == Checking || s == Clone || s == Rival }

// A Twin is another boot of this node that gossip takes for alive, at another address.
type Twin struct {
	Member
	Answers bool // it has just answered a ping, so it is not an earlier boot whose end has yet to be noticed
}
