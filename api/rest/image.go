package rest

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/exitae337/orchestergo/api"
)

// pushImage streams how far the nodes are, as JSON lines.
func (s *Server) pushImage(w http.ResponseWriter, r *http.Request) error {
	push, err := readValid[api.ImagePush](s, w, r)
	if err != nil {
		return err
	}
	out := &eventWriter{w: w, rc: http.NewResponseController(w), media: mediaLines}
	ctx, end, err := s.beginStream(r, out.rc)
	if err != nil {
		return err
	}
	defer end()
	err = s.cfg.Service.PushImage(ctx, push, func(c api.ImageCopy) error {
		if err := out.begin(); err != nil {
			return err
		}
		if err := json.NewEncoder(&out.buf).Encode(c); err != nil {
			return err
		}
		return out.flush()
	})
	if err != nil && !out.begun {
		return err
	}
	return out.begin() // after the header, an error means that the client has gone
}

// PushImage implements api.Service.
func (c *Client) PushImage(ctx context.Context, p api.ImagePush, each func(api.ImageCopy) error) error {
	res, err := pushImage.send(ctx, c, request{body: p, accept: mediaLines})
	if err != nil {
		return err
	}
	defer res.Body.Close() // if the nodes are not done, they stop
	lines := bufio.NewScanner(res.Body)
	lines.Buffer(nil, maxLogEntry)
	for lines.Scan() {
		var one api.ImageCopy
		if err := json.Unmarshal(lines.Bytes(), &one); err != nil {
			return fmt.Errorf("the answer is not in the form of orch's API: %w", err)
		}
		if err := each(one); err != nil {
			return err
		}
	}
	if err := lines.Err(); err != nil && ctx.Err() == nil {
		return fmt.Errorf("the connection to the node broke: %w", err)
	}
	return ctx.Err()
}
