package rest

import (
	"bytes"
	"errors"
	"io"
	"mime"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
)

const (
	maxBody  = 1 << 20  // maximum size of a request body in bytes
	maxDrain = 32 << 20 // maximum number of body bytes to discard before sending an error
)

// readBody reads the entire request body. It fails if the body is too large or arrives too slowly.
func readBody(w http.ResponseWriter, r *http.Request) ([]byte, error) {
	if r.ContentLength > maxBody && r.Header.Get("Expect") != "" {
		return nil, tooLarge()
	}
	rc := http.NewResponseController(w)
	_ = rc.SetReadDeadline(time.Now().Add(bodyTimeout)) // test recorders do not support deadlines
	defer func() { _ = rc.SetReadDeadline(time.Time{}) }()
	body, err := io.ReadAll(io.LimitReader(r.Body, maxBody+1))
	if err != nil {
		return nil, api.Errorf(api.BadRequest, "the request body is incomplete: %s", err)
	}
	if len(body) > maxBody {
		return nil, tooLarge()
	}
	return body, nil
}

// drain discards the remaining body of a rejected request, up to a limit. If the server closed the connection during the upload, the client
// would miss the response. Requests with an Expect header are skipped, because their client waits before sending the body.
func drain(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Expect") != "" {
		return
	}
	rc := http.NewResponseController(w)
	_ = rc.SetReadDeadline(time.Now().Add(bodyTimeout)) // test recorders do not support deadlines
	_, _ = io.CopyN(io.Discard, r.Body, maxDrain)       // an error makes no difference to the response
	_ = rc.SetReadDeadline(time.Time{})
}

// tooLarge returns the error for a body that is too large.
func tooLarge() *api.Error {
	return api.Errorf(api.TooLarge, "the body is larger than the limit of %d bytes", maxBody)
}

// readJSON decodes the body of r into v, as [decode] does.
func readJSON(w http.ResponseWriter, r *http.Request, v any) error {
	body, err := readBody(w, r)
	if err != nil {
		return err
	}
	return decodeBody(w, r, body, v)
}

// readOptional is like readJSON, but leaves v unchanged if there is no body.
func readOptional(w http.ResponseWriter, r *http.Request, v any) error {
	body, err := readBody(w, r)
	if err != nil || len(bytes.TrimSpace(body)) == 0 {
		return err
	}
	return decodeBody(w, r, body, v)
}

func decodeBody(w http.ResponseWriter, r *http.Request, body []byte, v any) error {
	if len(bytes.TrimSpace(body)) == 0 {
		return api.Errorf(api.BadRequest, "the body is empty; expected a JSON object")
	}
	if err := checkMedia(r); err != nil {
		w.Header().Set("Accept", mediaJSON)
		return err
	}
	if err := decode(body, v); err != nil {
		return err
	}
	auditBody(r, v)
	return nil
}

// checkMedia requires an uncompressed application/json body. Browsers do not send that type cross-origin without a CORS preflight.
func checkMedia(r *http.Request) error {
	media, params, err := mime.ParseMediaType(r.Header.Get("Content-Type"))
	if charset := params["charset"]; err != nil || media != mediaJSON || charset != "" && !strings.EqualFold(charset, "utf-8") {
		return api.Errorf(api.WrongMedia, "the Content-Type of the body is %.80q, not application/json", r.Header.Get("Content-Type")).
			WithHint("send the header Content-Type: application/json")
	}
	return checkCoding(r)
}

// checkCoding requires an uncompressed body.
func checkCoding(r *http.Request) error {
	if coding := r.Header.Get("Content-Encoding"); coding != "" && !strings.EqualFold(coding, "identity") {
		return api.Errorf(api.WrongMedia, "the Content-Encoding of the body is %.80q, which is not supported", coding).
			WithHint("send the body uncompressed, without a Content-Encoding header")
	}
	return nil
}

// readNoBody rejects a body that would otherwise be silently ignored. It allows an empty body and {}.
func readNoBody(w http.ResponseWriter, r *http.Request) error {
	body, err := readBody(w, r)
	if err != nil {
		return err
	}
	if text := bytes.TrimSpace(body); len(text) > 0 && string(text) != "{}" {
		return api.Errorf(api.BadRequest, "%s %s takes no body", r.Method, r.URL.Path)
	}
	return nil
}

// readValid reads and validates a body.
func readValid[T validator](s *Server, w http.ResponseWriter, r *http.Request) (body T, err error) {
	if err := readJSON(w, r, &body); err != nil {
		return body, s.hintVersion(r, err)
	}
	return body, body.Validate()
}

// hintVersion adds this node's version to an UnknownField error, because newer nodes may support the field.
func (s *Server) hintVersion(r *http.Request, err error) error {
	var e *api.Error
	if !errors.As(err, &e) || e.Code != api.UnknownField {
		return err
	}
	v, failed := s.cfg.Service.Version(r.Context())
	if failed != nil {
		return err
	}
	return e.WithHint("this node runs orch %s", v.Version)
}

// mergeFaults adds the validation errors in more to the decoding errors in err, so that the client gets all field errors at once. It skips
// errors for fields that overlap a field already reported in err.
func mergeFaults(err, more error) error {
	var first, second *api.Error
	if !errors.As(err, &first) || len(first.Fields) == 0 || !errors.As(more, &second) {
		return err
	}
	all := *first
	all.Fields = slices.Clone(first.Fields)
	for _, f := range second.Fields {
		if !slices.ContainsFunc(first.Fields, func(g api.FieldError) bool { return nested(f.Pointer, g.Pointer) }) {
			all.Fields = append(all.Fields, f)
		}
	}
	if first.Code == api.NotSupported && second.Code == api.Invalid {
		all.Code, all.Detail = second.Code, second.Detail
	}
	all.Fields = all.Fields[:min(len(all.Fields), maxFaults)]
	return &all
}

// nested reports whether two JSON pointers are the same, or one points to a part of the other.
func nested(a, b string) bool {
	return strings.HasPrefix(a+"/", b+"/") || strings.HasPrefix(b+"/", a+"/")
}
