package runtime

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// Volume is what an engine has recorded about a named volume.
type Volume struct {
	Made   int64 // the volume's incarnation, as given to the MakeVolume that created it; 0 if orch has not made it
	Shared bool  // its data is on the network, so every node can reach it

	Driver  string // the Docker volume driver; "" stands for "local"
	Options map[string]string
}

// VolumeDriver is a Driver whose tasks can have named volumes.
type VolumeDriver interface {
	Driver
	// EngineID returns the random id that orch has given the engine. An engine without one gets
	// known, or a new one if that is "".
	EngineID(ctx context.Context, known string) (string, error)
	// MakeVolume creates a named volume with the incarnation made, unless the engine has one of that name. It returns the volume that
	// the engine has then.
	MakeVolume(ctx context.Context, v api.Volume, made int64) (Volume, error)
	// LostVolumes returns those of the names that the engine has no volume of, or one that tasks
	// must not use.
	LostVolumes(ctx context.Context, names []string) ([]string, error)
	// RemoveVolume deletes the named volume if made is its incarnation. It does nothing if
	// there is none, and fails if a container has it.
	RemoveVolume(ctx context.Context, name string, made int64) error
	// TaskVolumes lists the unnamed volumes of the tasks of this node, sorted by name, also of those that are gone.
	TaskVolumes(ctx context.Context) ([]TaskVolume, error)
	// RemoveTaskVolume deletes a volume that TaskVolumes lists, with the exited containers that mount it. It fails if a running
	// container mounts it.
	RemoveTaskVolume(ctx context.Context, name string) error
}

// MountDriver is a Driver whose tasks can have directories of the machine.
type MountDriver interface {
	Driver
	// MountPoint returns where the file system is mounted that has the directory, or "" if that does not become
	// known soon.
	MountPoint(ctx context.Context, dir string) string
	// IsMounted reports whether a file system is mounted at a directory. It does not wait for that file system.
	IsMounted(dir string) bool
	// MountsBelow returns where file systems are mounted below a directory. It does not wait for them.
	MountsBelow(dir string) []string
	// InspectDir describes a directory and its disk. It returns the zero value if they do not become known soon.
	InspectDir(ctx context.Context, dir string) DirState
}

// LogDir is where tasks write their logs. It holds no database, and separate instances of a program often share it.
const LogDir = "/var/log"

// A ChangeFinder is a Driver that can search the mounts of its tasks for changes.
type ChangeFinder interface {
	// FindChange returns the container path of a file in a volume or host path that was created or written since that time, or of a
	// directory that has lost a file. It returns "" if there is none. Owners, modes and everything below [LogDir] do not count.
	FindChange(ctx context.Context, mount api.Volume, since time.Time) (string, error)
}

// DirState describes a directory of the machine.
type DirState struct {
	Disk  string // identifies its file system across reboots; "" if unknown, or if the file system is in memory or on the network
	Empty bool   // the directory is missing, or has no files
}

// EngineRenamer is a VolumeDriver whose engine can get another ID. A cloned machine needs that, since it starts with the ID of the
// original.
type EngineRenamer interface {
	VolumeDriver
	// RenameEngine makes id the result of EngineID. What was stored in [EngineVolume] is lost, and other volumes stay.
	RenameEngine(ctx context.Context, id string) error
}

// EngineVolume is the name of the volume in which a [VolumeDriver] stores the ID that orch has given the engine.
const EngineVolume = "orch-engine"

// ErrNoVolume is returned for a named volume that the engine does not have.
var ErrNoVolume = errors.New("no such volume")

// ErrVolumeInUse says that the engine has refused to remove a volume because a container has it. Unlike other errors of a removal, it
// proves that the data stays.
var ErrVolumeInUse = errors.New("a container has the volume")

// ErrNoDirectory wraps ErrNoVolume. It is the error for a volume that the engine knows, but whose directory does not exist.
var ErrNoDirectory = fmt.Errorf("%w: the volume's directory does not exist", ErrNoVolume)

// HiddenError says why this agent can never see the files of a volume, as with an engine that is rootless or on another machine.
type HiddenError string

func (e HiddenError) Error() string { return string(e) }

// VolumeFiles says where an engine has a named volume.
type VolumeFiles struct {
	Volume
	// Dir is the directory with the data, and is no symbolic link. If it is called _data, its parent belongs to this volume alone, and
	// is removed with the volume.
	Dir string
	// Writers are the names of the running containers that may write to the volume, sorted. Those of other clusters count even if
	// they only read it, so that nothing fills, replaces or removes it under them.
	Writers []string
	// WriterIDs has the container ID of each of the Writers, by name.
	WriterIDs map[string]string
	// UserIDs is like WriterIDs, but also has the running containers that only read the volume.
	UserIDs map[string]string
}

// BoundDir returns the host directory to which the volume's options bind it, or "" if the engine has chosen where its data are.
func (v VolumeFiles) BoundDir() string {
	return api.Volume{Type: "volume", Driver: v.Driver, Options: v.Options}.Directory()
}

// FilesDriver is a VolumeDriver that can say where the data of named volumes are, so that they can be replicated and migrated.
type FilesDriver interface {
	VolumeDriver
	// VolumeFiles says where the engine has a named volume. It fails with a [HiddenError] if this agent cannot read and write the
	// engine's volumes, whatever the name, and else with ErrNoVolume if there is no such volume. With ErrNoDirectory, the result still
	// has its Volume set. Other errors may be temporary.
	VolumeFiles(ctx context.Context, name string) (VolumeFiles, error)
	// MakeTaskVolume creates v for a task that is about to move here, unless the engine has a volume of that name.
	MakeTaskVolume(ctx context.Context, v TaskVolume) error
}
