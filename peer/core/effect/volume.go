package effect

import (
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/runtime"
)

// Locate finds out which host directories are on storage that other machines have too.
type Locate struct {
	Driver string
	Paths  []string

	Shared []string // the paths that are not local to this machine
}

// FindMounts looks up the mount point of each host directory.
type FindMounts struct {
	Driver string
	Dirs   []string

	At     map[string]string           // the mount point of each directory
	States map[string]runtime.DirState // of the directories that are not on the root file system
}

// SaveMounts saves the result of [core.Mounts.Mounted] to the local disk. It records the file systems on which task data was seen.
type SaveMounts struct{}

// AskEngine finds out the id of this node's container engine, and passes it to [core.Core.SetEngine].
type AskEngine struct{ Driver string }

// FindVolumes checks which named volumes this node's engine has.
type FindVolumes struct {
	Driver string
	Names  []string

	Lost []string // the volumes that the engine does not have
}

// InspectVolumes checks whether volumes of this node still exist, and what is mounted below them. A primary that has lost its
// data must not be a source for replication or migration.
type InspectVolumes struct {
	Volumes []string

	Lost   []string            // the volumes that the engine does not have
	Mounts map[string][]string // the mount points below each volume that exists, sorted; nil for one that has none
}

// AllMounts lists the mount points below all inspected volumes, in the order of the volumes' names.
func (e *InspectVolumes) AllMounts() (all []string) {
	for _, name := range slices.Sorted(maps.Keys(e.Mounts)) {
		all = append(all, e.Mounts[name]...)
	}
	return all
}

// MakeVolume creates a named volume, unless the engine has it.
type MakeVolume struct {
	Driver      string
	Volume      api.Volume
	Incarnation int64 // the number that the engine stores with the volume if it is new

	Made runtime.Volume // the volume that the engine has now, new or not
}

// DeleteVolume deletes a named volume with its copy data and snapshots, if the engine's volume of that name has that
// incarnation.
type DeleteVolume struct {
	Name        string
	Incarnation int64
	// Unfinished says that no user asked for the removal. If the volume has complete data after all, that data is set aside.
	Unfinished bool
}

// DeleteOf returns the effect that executes a Discard action.
func DeleteOf(a action.Discard) DeleteVolume {
	return DeleteVolume{a.Volume.Name, a.Incarnation, a.Unfinished}
}

// MigrateVolumes sends named volumes of this node to another one. A second MigrateVolumes for the same volumes sends only what
// has changed since.
type MigrateVolumes struct {
	Volumes   map[string]int64 // the volumes by name, each with the incarnation it gets if the target has to create it
	Jobs      []string         // the jobs whose tasks follow the volumes: the target gets what they need
	To        api.NodeID
	Outdated  []string // volumes of which the target has outdated data to set aside, see [volumes.OutdatedOn]
	HasCopies bool     // the target has copies of all volumes, and needs only what has changed since
	Chosen    bool     // a user has named the target
	Last      bool     // the final pass: nothing writes anymore, and afterwards the target has all data

	Unnamed map[string]runtime.TaskVolume // by their names here, the volumes that become unnamed volumes of tasks on the target
	InUse   []string                      // volumes to which tasks that stay here keep writing

	Unprepared bool // the target could not fetch what the tasks need; it is valid after an error

	Moves map[string]uint64 // the ID of each volume's move, if Last is set and HasCopies is not

	Incarnations map[string]int64 // the incarnation that each volume has on the target
	Existing     []string         // volumes of these names that the target had already, and that stay as they are
	SnapshotTime time.Time        // the instant of the data on the target, if HasCopies and Last are set
	// Newer says that the target's copies have data that this node never sent, and were left alone. It is valid after an error
	// too.
	Newer bool
	// Writers lists the containers that have to stop before the last pass. It is not set by that pass.
	Writers []VolumeWriter
}

// A VolumeWriter is a running container that may write to a volume.
type VolumeWriter struct{ Volume, Name, ID string }
