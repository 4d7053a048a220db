package world

import (
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Presence says whether a node is there. As long as that is unknown, the tasks of the node are left
// to it.
type Presence int

// The presences.
const (
	Gone Presence = iota
	Unknown
	Alive
)

// The states that a node gossips about itself.
const (
	StateStarting = "starting"
	StateReady    = "ready"
	StateDraining = "draining"
	StateLeaving  = "leaving"
)

const gossipTrustAfter = time.Minute // a node that only gossip reaches is believed about the tasks it runs

// Node is what this node knows of one node, itself included, at one look.
type Node struct {
	ID      api.NodeID
	Boot    string         // the run of its agent that was last seen
	Record  *record.Member // nil if it is not known, or not yet
	Joined  int64          // when it became a member, in Unix ms by its own clock; 0 if its record is not known
	Member  bool           // it was not removed
	Left    bool           // it left or was removed, so it is gone at once, whatever the deadlines
	Alive   bool
	Since   time.Time // of the last change of Alive
	Reason  string    // why it is not alive
	Restart bool      // it is not alive, and said that it would be back

	AbsentSince  time.Time // while it is not alive
	UnknownUntil time.Time // it does not count as dead before: it said that it restarts, or this node has just started

	New          bool // it has just begun to act, and still leaves its jobs to others
	JustReturned bool // it began to act less than backFor ago, or has yet to
	Unsynced     bool // it is alive, and this node has not compared tables with it yet
	GossipOnly   bool // only gossip has reached it for so long that its jobs may go without a coordinator

	LostDrivers map[string]time.Time // drivers that it had and cannot use any more, and since when

	// What the node gossips about itself.
	Name      string
	State     string // "" while it is not alive
	Address   netip.AddrPort
	Version   string
	Reads     int  // the newest format of a job's record that it reads
	SetsAside bool // it sets data aside rather than replace them
	Zone      string
	Drivers   []string
	Fault     string // drivers that it cannot use, and why
	Allow     []string
	Capacity  api.Resources
	Free      api.Resources
	Tasks     int

	TableLost bool // its table was damaged or lost, and has not come back
	Snap      bool // its container engine was installed from snap

	DiskFree, DiskSize api.Bytes // of the disk with its data directory; both are 0 if it does not say
	Shortage           Shortage  // of that disk

	Contact Contact // what this node is to remember of it, see notice
}

// Up reports whether the node is alive and looks after its tasks. A node that has long been reached
// only by gossip, so that it never begins to act, is as good as dead.
func (n *Node) Up() bool { return n.Alive && !(n.GossipOnly && n.State == StateStarting) }

// At returns the presence of the node for a job that waits for absent owners as long as failover.
// Everything that can put off a death sets the same deadline, UnknownUntil.
func (n *Node) At(now time.Time, failover time.Duration) Presence {
	switch {
	case n.Up():
		return Alive
	case n.Left:
		return Gone
	case now.Before(n.UnknownUntil), now.Before(n.AbsentSince.Add(failover)):
		return Unknown
	}
	return Gone
}

// Coordinates reports whether the node may coordinate jobs.
func (n *Node) Coordinates() bool {
	return n.Alive && (n.State == StateReady || n.State == StateDraining)
}

// Moving reports whether the tasks of the node have to go elsewhere.
func (n *Node) Moving() bool { return n.State == StateDraining || n.State == StateLeaving }

// GossipAddress returns the address of its gossip, or the last one known.
func (n *Node) GossipAddress() string {
	if n.Address.IsValid() || n.Record == nil {
		return n.Address.String()
	}
	return n.Record.Address
}

// Engine returns the id of the node's container engine, or "" if it has none or has not said so.
func (n *Node) Engine() string {
	if n.Record == nil {
		return ""
	}
	return n.Record.Engine
}

// Cordoned reports whether the node takes no new tasks, as its record says.
func (n *Node) Cordoned() bool { return n.Record != nil && !n.Record.Removed && n.Record.Cordoned }

// Trusted reports whether an older copy may end because this node says that it runs a newer
// one. A node that is just back may have lost that copy with its machine and will say so in a
// moment. A node that gossip names again, but that has not answered, may be dead by now.
func (n *Node) Trusted(now time.Time) bool {
	return n.Alive && !n.JustReturned && (!n.Unsynced || now.Sub(n.Since) > gossipTrustAfter)
}

// NameOr returns the node's name, or instead if the name is not known.
func (n *Node) NameOr(instead string) string {
	if n.Name == "" {
		return instead
	}
	return n.Name
}

// ReadTags sets what a node gossips about itself.
func (n *Node) ReadTags(tags map[string]string) {
	n.Name, n.State, n.Version, n.Zone, n.Fault = tags[TagName], tags[TagState], tags[TagVersion], tags[TagZone], tags[TagFault]
	n.Capacity, n.Free = DecodeResources(tags[TagCapacity]), DecodeResources(tags[TagFree])
	if d := tags[TagDrivers]; d != "" {
		n.Drivers = strings.Split(d, ",")
	}
	if a := tags[TagAllow]; a != "" {
		n.Allow = strings.Split(a, ",")
	}
	n.TableLost = tags[TagLost] != ""
	n.DiskFree, n.DiskSize, n.Shortage = DecodeDisk(tags[TagDisk])
	n.Snap = tags[TagSnap] != ""
	n.Reads, _ = strconv.Atoi(tags[TagReads])
	n.SetsAside = tags[TagKeeps] != ""
	n.Tasks, _ = strconv.Atoi(tags[TagTasks]) // shown to users, and nothing else
}
