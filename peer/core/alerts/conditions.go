package alerts

import (
	"iter"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A Condition is a fact that only one node can see, and that it reports to the others for as long as it holds.
type Condition struct {
	Fact Fact
	// Since is when it began, by the clock of the node that has this value. Who finds a condition may leave it zero.
	Since time.Time
}

// A Fact is a value of one of the types below. Each change of it is sent to all nodes, so it has no figure that
// changes all the time. File wire.go has the encodings.
type Fact interface{ encode() Encoded }

// Facts about a machine and its agent.
type (
	// WrongClock says that the clock is off from those of the others. It is sent in whole minutes.
	WrongClock struct{ Off time.Duration }

	// FullTable says that the table has refused records.
	FullTable struct{}

	// LowMemory says that the node has been short of memory for minutes.
	LowMemory struct {
		Free, Size api.Bytes
		Users      string // who uses most, in words
	}

	// LowDisk says that a disk is nearly full.
	LowDisk struct {
		Dir        string // DataDisk, or a directory of the engine
		Free, Size api.Bytes
		Lacks      world.Shortage
	}

	// Crash says that an agent has died.
	Crash struct {
		At    time.Time
		Trace string // the path of its trace, or "" if it was killed
		Stuck bool   // it has ended itself, because its loop had stopped
	}

	// QuarantinedJobs names, in words, the jobs that the node has set aside.
	QuarantinedJobs struct{ Jobs string }

	// FailedReload says that the last successor of the agent did not start.
	FailedReload struct{}

	// UnfilteredJobs names, in words, the jobs with containers that are not isolated although the cluster is.
	UnfilteredJobs struct{ Jobs string }

	// UnlimitedMemory names, in words, the jobs whose limits of memory the engine drops.
	UnlimitedMemory struct{ Jobs string }

	// SecondInstance says that the node still runs a container of a task that has long run in another one.
	SecondInstance struct {
		Job  string
		Slot int
	}
)

// Facts about the network and the other nodes.
type (
	// ClosedPort says that an ingress port of a job cannot be opened.
	ClosedPort struct {
		Job  string
		Port int
		Why  string
	}

	// BrokenLink says that there has long been no direct connection to one boot of a live node.
	BrokenLink struct {
		To   api.NodeID
		Boot string
	}

	// NarrowPath says that large packets to or from a node are dropped, while small ones pass.
	NarrowPath struct{ To api.NodeID }

	// RouteList is a part of one of the lists that [Routes] makes.
	RouteList struct {
		Name     string
		ShortIDs []string
	}

	// MixedVersions says that the members have run different versions for too long.
	MixedVersions struct{}

	// VersionConflict says that a node is kept out, since it has no version of the protocol in common with a member.
	VersionConflict struct {
		Node api.NodeID
		Why  string
	}

	// UnreadableJobs names, in words, the jobs of a newer release that the node cannot read.
	UnreadableJobs struct{ Jobs string }

	// OtherSecret says that the node is alone, and that those which it knows have another secret.
	OtherSecret struct{}

	// RefusedConnections says that connections to a service fail. The reason is not sent, since it may quote a task.
	RefusedConnections struct{ Service string }

	// FailingRequests says that most requests which the node passes on for the domains of a job fail.
	FailingRequests struct{ Job string }

	// HasClients says that requests for domains have lately come to the node, so that it is missed even if it has no tasks.
	HasClients struct{}

	// HeldAddress says that the node holds a floating address, or did moments ago.
	HeldAddress struct{ Address string }

	// ContestedAddress says that the device with that MAC address keeps using a floating address.
	ContestedAddress struct{ Address, MAC string }
)

// Facts about data and images.
type (
	// OldReplica says that the node's replica of a volume is not kept current.
	OldReplica struct {
		Volume   string
		Snapshot time.Time // zero if the replica is not complete
	}

	// DamagedReplica says that the node's replica of a volume lacks files, or differs from its checksums.
	DamagedReplica struct{ Volume string }

	// BlockedReplica says that a running container uses the volume into which the node would promote its replica.
	BlockedReplica struct{ Volume, Container string }

	// LeftData says that the node has an unnamed volume of a task's replacement, while the older task goes on elsewhere.
	LeftData struct {
		Volume string
		Slot   record.SlotKey
		Path   string // in the container
		Made   time.Time
	}

	// UncopiedData says that a task with copies has files in an anonymous volume, which no copy has.
	UncopiedData struct {
		Volume string
		Job    string
		Slot   int
		Path   string // in the container
	}

	// LostVolume says that the engine does not have a volume whose primary it should have.
	LostVolume struct{ Volume string }

	// FoundData says that the engine has data of an earlier cluster under the name of a volume.
	FoundData struct {
		Volume      string
		Incarnation int64
		Replica     bool      // there is only a replica
		Changed     time.Time // when the data last changed, or zero
	}

	// MissingImage says that no node has an image, and no registry gives it.
	MissingImage struct{ Image string }
)

// A volumeFact is a fact about one volume.
type volumeFact interface {
	Fact
	volume() string
}

func (f OldReplica) volume() string     { return f.Volume }
func (f DamagedReplica) volume() string { return f.Volume }
func (f BlockedReplica) volume() string { return f.Volume }
func (f LostVolume) volume() string     { return f.Volume }

// facts yields the facts of type F among conditions, each with its beginning.
func facts[F Fact](conditions []Condition) iter.Seq2[F, time.Time] {
	return func(yield func(F, time.Time) bool) {
		for _, c := range conditions {
			if f, ok := c.Fact.(F); ok && !yield(f, c.Since) {
				return
			}
		}
	}
}
