package runtime

import "context"

// ExistingVolume is a volume that an engine has, whoever created it.
type ExistingVolume struct {
	Volume
	OfTask bool // it is an anonymous volume of one of this cluster's tasks
}

// VolumeFinder is a VolumeDriver whose engine can have volumes of other programs.
type VolumeFinder interface {
	VolumeDriver
	// FindVolume looks up a named volume, even if tasks must not use it or the agent cannot see its
	// files. Only [ErrNoVolume] means that there is none. The caller must limit the wait with ctx.
	FindVolume(ctx context.Context, name string) (ExistingVolume, error)
}
