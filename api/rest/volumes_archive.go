package rest

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
)

var (
	snapshotParam = parameter{name: "at", schema: schema{Type: "string"},
		about: "the latest snapshot taken no later than this time, in the same format as since; by default, the present data"}
	replaceParam = parameter{name: "replace", schema: schema{Type: "boolean"},
		about: "if the volume exists, replace its data and restart its tasks; the former data is kept as a deleted volume"}

	archiveErrors = append(slices.Clone(volumeErrors), api.NodeUnreachable, api.NoSpace, api.NotSupported, api.TooMany, api.VolumeInUse)
)

// Routes for volumes as tar archives. Neither has a time limit.
var (
	exportVolume = route{
		id: "exportVolume", method: "GET", path: "/v1/volumes/{name}/archive",
		rights: adminsOnly,
		query:  []parameter{snapshotParam},
		media:  []string{mediaTar}, handle: (*Server).exportVolume,
		fails: archiveErrors,
		about: "download a tar archive of one consistent state of a volume; after a late error, the connection is closed early",
	}
	importVolume = jsonRoute((*Server).importVolume, route{
		id: "importVolume", method: "PUT", path: "/v1/volumes/{name}/archive",
		rights:  adminsOnly,
		query:   []parameter{replaceParam},
		archive: true,
		fails:   append(slices.Clone(archiveErrors), api.VolumeExists, api.VolumeDiffers, api.CopyOutdated, api.TooFewNodes),
		about:   "create a volume from the tar archive in the body, which may be compressed with gzip or zstd, or replace a volume's data",
	})
)

func (s *Server) exportVolume(w http.ResponseWriter, r *http.Request) error {
	at, err := timeParameter(r.URL.Query(), snapshotParam.name, time.Now())
	if err != nil {
		return err
	}
	ctx, end, err := s.beginStream(r, http.NewResponseController(w))
	if err != nil {
		return err
	}
	defer end()

	w.Header().Set("Content-Type", mediaTar) // the first write sends the header, so an earlier error still gets its status
	return s.cfg.Service.ExportVolume(ctx, api.VolumeExport{Name: pathName(r), At: at}, w)
}

// importVolume accepts any Content-Type, since curl -T sends none. A web page cannot send a PUT to another origin.
func (s *Server) importVolume(w http.ResponseWriter, r *http.Request) ([]api.VolumeCopy, error) {
	replace, err := boolParameter(r.URL.Query(), replaceParam.name)
	if err != nil {
		return nil, err
	}
	rc := http.NewResponseController(w)
	ctx, end, err := s.beginStream(r, rc)
	if err != nil {
		return nil, err
	}
	defer end()
	defer context.AfterFunc(ctx, func() { _ = rc.SetReadDeadline(time.Now()) })() // ends a read that waits for the client

	w.Header().Set("Connection", "close") // a refusal leaves the body unread
	return s.cfg.Service.ImportVolume(ctx, api.VolumeImport{Name: pathName(r), Replace: replace}, r.Body)
}

// ExportVolume implements api.Service.
func (c *Client) ExportVolume(ctx context.Context, export api.VolumeExport, archive io.Writer) error {
	res, err := exportVolume.send(ctx, c, request{name: export.Name, query: parameters(snapshotParam.name, timeOrEmpty(export.At))})
	if err != nil {
		return err
	}
	defer res.Body.Close()

	if _, err := io.Copy(archive, res.Body); err != nil {
		return fmt.Errorf("the archive is incomplete: %w", err)
	}
	return nil
}

// ImportVolume implements api.Service.
func (c *Client) ImportVolume(ctx context.Context, load api.VolumeImport, archive io.Reader) ([]api.VolumeCopy, error) {
	query := parameters(replaceParam.name, trueOrEmpty(load.Replace))
	return importVolume.call(ctx, c, request{name: load.Name, query: query, archive: archive})
}
