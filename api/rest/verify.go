package rest

import (
	"context"
	"net/http"
	"net/url"

	"github.com/exitae337/orchestergo/api"
)

// verifyVolume has the replicas of a volume verified, and streams the progress of the nodes as JSON lines.
func (s *Server) verifyVolume(w http.ResponseWriter, r *http.Request) error {
	if err := readNoBody(w, r); err != nil {
		return err
	}
	verifier, ok := s.cfg.Service.(api.VolumeVerifier)
	if !ok {
		return api.Errorf(api.NotSupported, "this server does not verify volumes")
	}
	return writeProgress(s, w, r, func(ctx context.Context, each func(api.Verification) error) error {
		return verifier.VerifyVolume(ctx, pathName(r), r.URL.Query().Get("node"), each)
	})
}

// VerifyVolume implements api.VolumeVerifier.
func (c *Client) VerifyVolume(ctx context.Context, name, node string, each func(api.Verification) error) error {
	q := request{name: name, query: url.Values{}}
	if node != "" {
		q.query.Set("node", node)
	}
	return readProgress(ctx, c, verifyVolume, q, each)
}
