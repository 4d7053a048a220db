package runtime

import "context"

// EngineRenamer is a VolumeDriver whose engine can get another id. Clones of a machine need that.
type EngineRenamer interface {
	VolumeDriver
	// RenameEngine makes id the result of EngineID. What was stored in [EngineVolume] is lost, and other volumes stay.
	RenameEngine(ctx context.Context, id string) error
}
