package rest

import (
	"context"
	"net/http"

	"github.com/exitae337/orchestergo/api"
)

// pushImage streams how far the nodes are, as JSON lines.
func (s *Server) pushImage(w http.ResponseWriter, r *http.Request) error {
	push, err := readValid[api.ImagePush](s, w, r)
	if err != nil {
		return err
	}
	return writeProgress(s, w, r, func(ctx context.Context, each func(api.ImageCopy) error) error {
		return s.cfg.Service.PushImage(ctx, push, each)
	})
}

// PushImage implements api.Service.
func (c *Client) PushImage(ctx context.Context, p api.ImagePush, each func(api.ImageCopy) error) error {
	return readProgress(ctx, c, pushImage, request{body: p}, each)
}
