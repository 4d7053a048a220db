package docker

import "github.com/docker/docker/api/types/system"

// ImageDir returns a directory on the disk with the images of an engine, on a machine whose files are below top.
func ImageDir(info system.Info, top, mountinfo string) string {
	return imageStoreOf(info).dir(top, mountinfo)
}

// IsSnap reports whether an engine that describes itself so was installed from snap.
var IsSnap = isSnap
