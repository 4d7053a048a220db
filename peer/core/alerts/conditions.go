package alerts

import (
	"iter"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/autoscale"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A Condition is a fact that only one node can see, and that it reports to the others for as long as it holds.
type Condition struct {
	Fact Fact
	// Since is when the condition began, by the local clock. Code that detects a condition may leave it zero.
	Since time.Time
}

// A Fact is a value of one of the types below. Every change to a fact is sent to all nodes, so a fact must not contain numbers that change
// constantly. The encodings are in wire.go.
type Fact interface{ encode() Encoded }

// Facts about a machine and its agent.
type (
	// WrongClock says that the node's clock differs from the other nodes' clocks. The offset is sent in whole minutes.
	WrongClock struct{ Off time.Duration }

	// FullTable says that the table has refused records.
	FullTable struct{}

	// LowMemory says that the node has been short of memory for minutes.
	LowMemory struct {
		Free, Size api.Bytes
		Users      string // the largest consumers, formatted for display
	}

	// LowDisk says that a disk is nearly full.
	LowDisk struct {
		Dir        string // DataDisk, or a directory of the engine
		Free, Size api.Bytes
		Shortage   world.Shortage
	}

	// Crash says that an agent has died.
	Crash struct {
		At    time.Time
		Trace string // the path of its trace, or "" if it was killed
		Stuck bool   // the agent terminated itself because its loop was stuck
	}

	// QuarantinedJobs lists the jobs that the node has quarantined, formatted for display.
	QuarantinedJobs struct{ Jobs string }

	// FailedReload says that the new agent failed to start during the last reload.
	FailedReload struct{}

	// UnfilteredJobs lists the jobs whose containers are not isolated although isolation is enabled, formatted for display.
	UnfilteredJobs struct{ Jobs string }

	// OffNetworkJobs lists the jobs whose containers started before the node had a task network, formatted for display.
	OffNetworkJobs struct{ Jobs string }

	// OverCapacity says that the node's tasks reserve more than it has. The amounts are formatted for display.
	OverCapacity struct{ Reserved, Capacity string }

	// UnlimitedMemory lists the jobs whose memory limits the engine ignores, formatted for display.
	UnlimitedMemory struct{ Jobs string }

	// SecondInstance says that the node still runs a task's container long after another container replaced it.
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

	// BrokenLink says that the direct connection to a live node has been down for a while. It applies to one boot of that node.
	BrokenLink struct {
		To   api.NodeID
		Boot string
	}

	// NarrowPath says that large packets to or from a node are dropped, while small ones pass.
	NarrowPath struct{ To api.NodeID }

	// RouteList is one chunk of a list built by [RouteConditions].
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

	// UnreadableJobs lists the jobs that a newer release wrote and the node cannot read, formatted for display.
	UnreadableJobs struct{ Jobs string }

	// OtherSecret says that the node is isolated and that the nodes it knows use a different cluster secret.
	OtherSecret struct{}

	// RefusedConnections says that connections to a service fail. The reason is not sent, since it may quote a task.
	RefusedConnections struct{ Service string }

	// FailingRequests says that most of the requests that the node proxies to a job's domains fail.
	FailingRequests struct{ Job string }

	// FailingTask says that a task, such as "web.0@2", responds to the node's requests with errors while another copy works.
	FailingTask struct{ Attempt string }

	// StuckScaling says that the node measures an autoscaled job, and has long been unable to scale it.
	StuckScaling struct {
		Job      string
		Obstacle autoscale.Obstacle
	}

	// HasClients says that the node has recently received requests for domains, so its absence matters even if it has no tasks.
	HasClients struct{}

	// HeldAddress says that the node holds a floating address, or did moments ago.
	HeldAddress struct{ Address string }

	// ContestedAddress says that the device with that MAC address keeps using a floating address.
	ContestedAddress struct{ Address, MAC string }
)

// Facts about data and images.
type (
	// OldCopy says that the node's copy of a volume is not being kept up to date.
	OldCopy struct {
		Volume   string
		Snapshot time.Time // zero if the copy is incomplete
	}

	// DamagedCopy says that the node's copy of a volume is missing files or does not match its checksums.
	DamagedCopy struct{ Volume string }

	// BlockedCopy says that the node cannot promote its copy because a running container uses the target volume.
	BlockedCopy struct{ Volume, Container string }

	// LeftData says that the node has an anonymous volume with files, whose task has continued without it.
	LeftData struct {
		Volume    string
		Slot      record.SlotKey
		Path      string // in the container
		CreatedAt time.Time
	}

	// UncopiedData says that a task with copies has files in an anonymous volume, which no copy has.
	UncopiedData struct {
		Volume string
		Job    string
		Slot   int
		Path   string // in the container
	}

	// LostVolume says that a primary volume is missing from the node's engine.
	LostVolume struct{ Volume string }

	// UndeletedData says that the node fails to delete a removed volume, or to purge a deleted one.
	UndeletedData struct{ Volume, Why string }

	// FoundData says that the engine has unrecorded data under the name of a volume.
	FoundData struct {
		Volume      string
		Incarnation int64
		Copy        bool      // only a copy was found
		Changed     time.Time // when the data last changed, or zero
	}

	// MissingImage says that an image is not available from any node or registry.
	MissingImage struct{ Image string }

	// UncopiedImage says that only this node has the image of a service, and that another node keeps failing to fetch it.
	UncopiedImage struct {
		Job string
		To  api.NodeID
	}
)

// A volumeFact is a fact about one volume.
type volumeFact interface {
	Fact
	volume() string
}

func (f OldCopy) volume() string     { return f.Volume }
func (f DamagedCopy) volume() string { return f.Volume }
func (f BlockedCopy) volume() string { return f.Volume }
func (f LostVolume) volume() string  { return f.Volume }

// factsOfType iterates over the conditions whose fact has type F, and yields each fact with its start time.
func factsOfType[F Fact](conditions []Condition) iter.Seq2[F, time.Time] {
	return func(yield func(F, time.Time) bool) {
		for _, c := range conditions {
			if f, ok := c.Fact.(F); ok && !yield(f, c.Since) {
				return
			}
		}
	}
}
