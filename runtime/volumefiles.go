package runtime

import (
	"context"
	"errors"
	"fmt"

	"github.com/exitae337/orchestergo/api"
)

// EngineVolume is the name of the volume in which a [VolumeDriver] stores the ID that orch has given the engine.
const EngineVolume = "orch-engine"

// ErrNoVolume is returned for a named volume that the engine does not have.
var ErrNoVolume = errors.New("no such volume")

// ErrNoDirectory wraps ErrNoVolume. It is the error for a volume that the engine knows, but whose directory does not exist.
var ErrNoDirectory = fmt.Errorf("%w: its directory does not exist", ErrNoVolume)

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
