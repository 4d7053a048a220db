package rest_test

import (
	"context"
	"crypto/rand"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// ExportVolume writes the time of the snapshot. The export of the volume "torn" fails after that.
func (f *fake) ExportVolume(_ context.Context, export api.VolumeExport, archive io.Writer) error {
	if err := f.call("exportvolume ", export.Name); err != nil {
		return err
	}
	if export.Name == "torn" {
		_, _ = archive.Write(make([]byte, 1<<20))
		return api.Errorf(api.VolumeInUse, "a task has started")
	}
	_, err := io.WriteString(archive, export.At.Format(time.RFC3339Nano))
	return err
}

func (f *fake) ImportVolume(_ context.Context, load api.VolumeImport, archive io.Reader) ([]api.VolumeCopy, error) {
	if !load.Replace {
		return nil, api.Errorf(api.VolumeExists, "volume %s already exists", load.Name)
	}
	size, err := io.Copy(io.Discard, archive)
	if err != nil {
		return nil, err
	}
	return []api.VolumeCopy{oneVolume()}, f.call("importvolume ", load.Name, " ", size)
}

func TestContractExportVolume(t *testing.T) {
	both(t, func(t *testing.T, _ *fake, svc api.Service) {
		at := time.Date(2026, 1, 2, 3, 4, 5, 6, time.UTC)
		var archive strings.Builder
		equal(t, "error", svc.ExportVolume(t.Context(), api.VolumeExport{Name: "pgdata", At: at}, &archive), nil)
		equal(t, "archive", archive.String(), "2026-01-02T03:04:05.000000006Z")

		if err := svc.ExportVolume(t.Context(), api.VolumeExport{Name: "torn"}, io.Discard); err == nil {
			t.Error("got no error for an export that breaks off")
		}
	})
}

func TestContractImportVolume(t *testing.T) {
	both(t, func(t *testing.T, f *fake, svc api.Service) {
		_, err := svc.ImportVolume(t.Context(), api.VolumeImport{Name: "pgdata"}, rand.Reader)
		equal(t, "the refusal of an endless archive", api.CodeOf(err), api.VolumeExists)

		got, err := svc.ImportVolume(t.Context(), api.VolumeImport{Name: "pgdata", Replace: true}, io.LimitReader(rand.Reader, 3<<20))
		equal(t, "error", err, nil)
		equal(t, "listing", got, []api.VolumeCopy{oneVolume()})
		equal(t, "asked", f.called(), []string{"importvolume pgdata 3145728"})
	})
}
