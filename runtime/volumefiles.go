package runtime

import (
	"context"
	"errors"
	"fmt"

	"github.com/exitae337/orchestergo/api"
)

// EngineVolume is the named volume of each engine whose [VolumeDriver] has given it an id.
const EngineVolume = "orch-engine"

// ErrNoVolume is returned for a named volume that the engine does not have.
var ErrNoVolume = errors.New("no such volume")

// ErrNoDirectory is the kind of ErrNoVolume of a volume that the engine knows, and whose directory does not exist.
var ErrNoDirectory = fmt.Errorf("%w: its directory does not exist", ErrNoVolume)

// HiddenError says why this agent can never see the files of a volume, as with an engine that is rootless or on another machine.
type HiddenError string

func (e HiddenError) Error() string { return string(e) }

// VolumeFiles says where an engine has a named volume.
type VolumeFiles struct {
	Volume
	// Dir has the data, and is no symbolic link. If it is called _data, the directory above it belongs to this volume alone, and goes when the volume does.
	Dir string
	// Writers are the names of the running containers that may write to the volume, sorted.
	Writers []string
}

// Stands returns the directory of the node that the volume stands for, or "" if the engine has chosen where its data are.
func (v VolumeFiles) Stands() string {
	return api.Volume{Type: "volume", Driver: v.Driver, Options: v.Options}.Directory()
}

// FilesDriver is a VolumeDriver that can say where named volumes are, so that their data can be copied.
type FilesDriver interface {
	VolumeDriver
	// VolumeFiles fails with ErrNoVolume if there is no such volume, and with a [HiddenError] if this agent cannot read
	// and write the volumes of the engine. That comes first, so it is also how to ask for it. Other errors may pass. With
	// ErrNoDirectory, the result has the Volume.
	VolumeFiles(ctx context.Context, name string) (VolumeFiles, error)
}
