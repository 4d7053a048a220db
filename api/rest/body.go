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
	maxBody  = 1 << 20  // bytes of a request body
	maxDrain = 32 << 20 // bytes of a body that are read and ignored before an error is sent
)

// readBody reads the whole body of a request. It fails if that is too large or too slow.
func readBody(w http.ResponseWriter, r *http.Request) ([]byte, error) {
	if r.ContentLength > maxBody && r.Header.Get("Expect") != "" {
		return nil, tooLarge()
	}
	rc := http.NewResponseController(w)
	_ = rc.SetReadDeadline(time.Now().Add(bodyTimeout)) // a recorder in tests has none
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

// drain reads the rest of the body of a refused request, up to a limit. If the server closed the
// connection while the client still sends, the client would not see the response. A client that sends
// Expect waits for the response before it sends the body.
func drain(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Expect") != "" {
		return
	}
	rc := http.NewResponseController(w)
	_ = rc.SetReadDeadline(time.Now().Add(bodyTimeout)) // a recorder in tests has none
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
	if len(bytes.TrimSpace(body)) == 0 {
		return api.Errorf(api.BadRequest, "the body is empty; expected a JSON object")
	}
	return decodeBody(w, r, body, v)
}

// readOptional is like readJSON, but if there is no body, it leaves v as it is.
func readOptional(w http.ResponseWriter, r *http.Request, v any) error {
	body, err := readBody(w, r)
	if err != nil || len(bytes.TrimSpace(body)) == 0 {
		return err
	}
	return decodeBody(w, r, body, v)
}

func decodeBody(w http.ResponseWriter, r *http.Request, body []byte, v any) error {
	if err := checkMedia(r); err != nil {
		w.Header().Set("Accept", mediaJSON)
		return err
	}
	return decode(body, v)
}

// checkMedia accepts only bodies with the media type application/json that are not compressed. A
// browser does not let a web page send that type to another origin without asking the server first.
func checkMedia(r *http.Request) error {
	media, params, err := mime.ParseMediaType(r.Header.Get("Content-Type"))
	if charset := params["charset"]; err != nil || media != mediaJSON || charset != "" && !strings.EqualFold(charset, "utf-8") {
		return api.Errorf(api.WrongMedia, "the Content-Type of the body is %.80q, not application/json", r.Header.Get("Content-Type")).
			WithHint("send the header Content-Type: application/json")
	}
	if coding := r.Header.Get("Content-Encoding"); coding != "" && !strings.EqualFold(coding, "identity") {
		return api.Errorf(api.WrongMedia, "the Content-Encoding of the body is %.80q, which is not supported", coding).
			WithHint("send the body uncompressed, without a Content-Encoding header")
	}
	return nil
}

// readNoBody refuses a body, unless it is empty or {}, since it would be ignored.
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

// hintVersion adds the version of this node to an error about an unknown field, since other nodes
// may be newer and know the field.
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

// mergeFaults adds the faults in more, which Job.Validate has found, to err, which says what could
// not be decoded, so that the client learns of all faults at once. It leaves out those that are
// about the same field as a fault in err, or about a part of it.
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
