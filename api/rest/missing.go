package rest

import (
	"context"
	"net/http"

	"github.com/exitae337/orchestergo/api"
)

var listMissingImages = jsonRoute((*Server).missingImages, route{id: "listMissingImages", method: "GET", path: "/v1/images/missing",
	fails: []api.Code{api.NotReady, api.NotSupported},
	about: "list the images that jobs need, that no live node has, and that no registry gives"})

func (s *Server) missingImages(_ http.ResponseWriter, r *http.Request) ([]api.MissingImage, error) {
	checker, ok := s.cfg.Service.(api.ImageChecker)
	if !ok {
		return nil, api.Errorf(api.NotSupported, "this server does not look for images")
	}
	return checker.MissingImages(r.Context())
}

// MissingImages implements api.ImageChecker.
func (c *Client) MissingImages(ctx context.Context) ([]api.MissingImage, error) {
	return listMissingImages.call(ctx, c, request{})
}
