package api

import "time"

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
