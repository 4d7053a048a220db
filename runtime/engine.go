package runtime

import "context"

// EngineRenamer is a VolumeDriver whose engine can get another ID. A cloned machine needs that, since it starts with the ID of the
// original.
type EngineRenamer interface {
	VolumeDriver
	// RenameEngine makes id the result of EngineID. What was stored in [EngineVolume] is lost, and other volumes stay.
	RenameEngine(ctx context.Context, id string) error
}
