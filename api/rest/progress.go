package rest

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
)

// writeProgress streams the progress of a long request: it writes a line of JSON each time that do calls each.
func writeProgress[T any](s *Server, w http.ResponseWriter, r *http.Request, do func(ctx context.Context, each func(T) error) error) error {
	out := &eventWriter{w: w, rc: http.NewResponseController(w), media: mediaLines}
	ctx, end, err := s.beginStream(r, out.rc)
	if err != nil {
		return err
	}
	defer end()
	err = do(ctx, func(one T) error {
		if err := out.begin(); err != nil {
			return err
		}
		if err := json.NewEncoder(&out.buf).Encode(readerOf(w).Apply(one)); err != nil {
			return err
		}
		return out.flush()
	})
	if err != nil && !out.begun {
		return err
	}
	return out.begin() // after the header is sent, an error means that the client disconnected
}

// readProgress sends a request to a route that uses writeProgress, and calls each for every line of the response.
func readProgress[T any](ctx context.Context, c *Client, rt route, q request, each func(T) error) error {
	q.accept = mediaLines
	res, err := rt.send(ctx, c, q)
	if err != nil {
		return err
	}
	defer res.Body.Close() // cancels any unfinished work on the nodes
	lines := scanLines(res.Body)
	for lines.Scan() {
		var one T
		if err := json.Unmarshal(lines.Bytes(), &one); err != nil {
			return fmt.Errorf("invalid API response: %w", err)
		}
		if err := each(one); err != nil {
			return err
		}
	}
	if err := lines.Err(); err != nil && ctx.Err() == nil {
		return fmt.Errorf("lost the connection to the node: %w", err)
	}
	return ctx.Err()
}
