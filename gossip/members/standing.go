package members

// Standing says whether a boot (one run of an agent) is the real node or a clone. Cloned machines have the same
// key, and so the same ID, but only one of them can be the node.
type Standing string

// Values of Standing. A boot gossips one of the first three; the last two are for releases that gossip none.
const (
	Original Standing = "o" // the boot counts as the node
	Checking Standing = "w" // the boot has a new address, and does not know yet whether the node still runs elsewhere
	Clone    Standing = "c" // the boot has found the original running elsewhere

	Unreported Standing = ""  // the boot runs a release that gossips no standing
	Rival      Standing = "r" // such a boot that was seen alive together with one at the address in the node's member record
)

// Excluded reports whether a boot with this standing is excluded from the cluster because it is or may be a clone.
// Such a boot takes part in Serf's gossip, and in nothing else.
func (s Standing) Excluded() bool { return s == Checking || s == Clone || s == Rival }

// A Twin is another boot of this node that gossip takes for alive, on another machine.
type Twin struct {
	Member
	Answers bool // it has just answered a ping, so it is not an earlier boot whose end has yet to be noticed
}
