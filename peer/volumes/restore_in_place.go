package volumes

import (
	"cmp"
	"context"
	"io"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// restoreInPlace replaces the data of a volume with one of its snapshots, or with data that was deleted under its name. It pipes an export
// into an import, since the two may be on different nodes.
func (m *Manager) restoreInPlace(ctx context.Context, creation api.VolumeCreation) ([]api.VolumeCopy, error) {
	const ofSnapshot = true
	source, export, err := m.locateExport(ctx, creation, ofSnapshot)
	if err != nil {
		return nil, err
	}
	if !creation.Replace {
		return nil, api.Errorf(api.VolumeExists, "volume %s already exists", creation.Name).
			WithHint("to replace its data, use --yes (in the API: replace). To keep it, restore under another name")
	}

	// The export reports its failure before it ends the archive, so that the import's complaint about the archive does not hide it.
	archive, pipe := io.Pipe()
	exportErr := make(chan error, 1)
	exportCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer archive.Close()
	go func() {
		err := m.transferArchive(exportCtx, source, export, nil, pipe)
		exportErr <- err
		pipe.CloseWithError(err)
	}()

	entries, err := m.ImportVolume(ctx, api.VolumeImport{Name: creation.Name, Replace: true}, archive)
	if err != nil && len(exportErr) > 0 {
		err = cmp.Or(<-exportErr, err)
	}
	if len(entries) > 0 {
		entries[0].Shows = record.TimeOrNil(export.At)
	}
	return entries, err
}
