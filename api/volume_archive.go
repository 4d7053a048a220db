package api

import (
	"context"
	"io"
	"time"
)

// A VolumeArchiver saves volumes as tar archives, and takes them back. Any node streams the data from or to the node that has the volume.
type VolumeArchiver interface {
	// ExportVolume writes a tar archive of one consistent state of a volume. After an error, the archive lacks its end marker.
	ExportVolume(ctx context.Context, export VolumeExport, archive io.Writer) error
	// ImportVolume fills a volume from a tar archive, which may be compressed with gzip, and lists the volume. It creates a missing volume
	// on the responding node. If the archive is invalid or does not fit on the disk, the volume keeps its data.
	ImportVolume(ctx context.Context, load VolumeImport, archive io.Reader) ([]VolumeCopy, error)
}

// VolumeExport is a request to export a volume.
type VolumeExport struct {
	Name string
	At   time.Time // selects the latest snapshot taken no later than this time; if zero, the present data is exported
}

// VolumeImport is a request to import an archive into a volume.
type VolumeImport struct {
	Name string
	// Replace allows an existing volume's data to be replaced. Without it, the import fails with VolumeExists before it reads the archive.
	Replace bool
}
