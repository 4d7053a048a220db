package effect

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// An Effect is one thing that a [flow.Flow] has carried out. The fields after a blank line are results, which
// are valid if there was no error. Whoever carries out an effect decides nothing, and returns an error for
// one that he does not know.
//
// Driver is the name of a driver of this node.
type Effect any

type (
	// Queue waits until the flow may start a task. Only so many do at once: the next one may when this
	// one has run its container, or is over.
	Queue struct{}

	// Fetch gets the images that a task needs, so that Run needs no registry.
	Fetch struct {
		Driver, Job string
		Spec        runtime.Spec
	}

	// Join gives Spec what the task needs to reach the services of its project.
	Join struct {
		Job  api.Job
		Spec *runtime.Spec
	}

	// Unseal decrypts the values of secrets.
	Unseal struct {
		Files  []api.SecretFile
		Sealed []record.SealedValue // in the same order

		Opened []runtime.SecretFile
	}

	// Run starts a container, with the lease that [Core.FirstLease] names at that moment. Images that are missing are fetched
	// first.
	Run struct {
		Driver, Job string
		Spec        runtime.Spec

		Container runtime.Container
	}

	// End stops a container, and kills it after Grace.
	End struct {
		Container action.Container
		Grace     time.Duration
	}

	// Delete removes an exited container.
	Delete struct{ Container action.Container }

	// List updates the list of containers, see [core.Core.SetContainers].
	List struct{}

	// Store writes records to as many disks as make them safe, or as can be reached.
	Store struct {
		Records []gossip.Record

		Greater []gossip.Record // that other nodes have written meanwhile
	}

	// Sync waits until the record of a key is on the disk of this node.
	Sync struct{ Key string }

	// Locate finds out which directories other machines have too.
	Locate struct {
		Driver string
		Paths  []string

		Shared []string
	}

	// FindMounts finds out on which file systems directories are.
	FindMounts struct {
		Driver string
		Dirs   []string

		At map[string]string // the mount point of each directory
	}

	// SaveMounts stores what [core.Core.Mounted] returns on this machine.
	SaveMounts struct{}

	// AskEngine finds out which container engine the node has, see [core.Core.SetEngine].
	AskEngine struct{ Driver string }

	// FindVolumes looks for named volumes.
	FindVolumes struct {
		Driver string
		Names  []string

		Lost []string // those that the engine does not have
	}

	// MakeVolume makes a named volume, unless the engine has it.
	MakeVolume struct {
		Driver      string
		Volume      api.Volume
		Incarnation int64 // that the engine notes with a new volume

		Made runtime.Volume
	}

	// DeleteVolume deletes a named volume with its copy and history, if it is of that life.
	DeleteVolume struct {
		Name        string
		Incarnation int64
		// Unfinished says that no person has named the volume. If it has whole data after all, these are set aside.
		Unfinished bool
	}

	// AskCoordinates asks a node whether it takes care of a job, see [core.Core.Coordinates].
	AskCoordinates struct {
		Node        api.NodeID
		Job         string
		Incarnation int64
		Within      time.Duration // for the answer

		Coordinates bool
	}

	// AskRelease tells a node to let a slot go or, if another one owns that, to pass this on.
	AskRelease struct {
		Node api.NodeID
		action.Release
	}

	// Pause waits.
	Pause struct{ For time.Duration }
)
