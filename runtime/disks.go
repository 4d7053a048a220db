package runtime

// DiskDriver is a Driver that keeps images and volumes outside the node's data directory.
type DiskDriver interface {
	Driver
	// Dirs returns a directory on each disk that the driver fills. Several may be on one disk. There is none until Check has succeeded,
	// or if the engine may be on another machine.
	Dirs() []string
}
