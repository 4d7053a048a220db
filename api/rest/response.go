package rest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/consistency"
	"github.com/exitae337/orchestergo/api/internal/redact"
)

// writeJSON writes v as a JSON response, without what the caller may not see. A nil slice becomes an empty list.
func writeJSON(w http.ResponseWriter, status int, v any) error {
	if list := reflect.ValueOf(v); list.Kind() == reflect.Slice && list.IsNil() {
		v = []any{}
	}
	return writeBody(w, mediaJSON, status, readerOf(w).Apply(v))
}

// writeBody writes v as a JSON response. It encodes v first, so that an encoding failure can still get an error response.
func writeBody(w http.ResponseWriter, media string, status int, v any) error {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		return fmt.Errorf("cannot encode the response: %w", err)
	}
	return send(w, media, status, b.Bytes())
}

func writeText(w http.ResponseWriter, text string) error {
	return send(w, mediaText, http.StatusOK, []byte(text))
}

// send writes a complete response. It always returns nil, because a write error cannot be reported to the client.
func send(w http.ResponseWriter, media string, status int, body []byte) error {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(writeTimeout)) // test recorders do not support deadlines
	w.Header().Set("Content-Type", media)
	w.WriteHeader(status)
	_, _ = w.Write(body)
	return nil
}

// A response wraps an http.ResponseWriter. It remembers the status and the route for logs and metrics, and the caller, so that the body
// can be redacted.
type response struct {
	http.ResponseWriter
	status int    // 0 until it is sent
	route  string // the path of the route; empty if there is no such path
	who    api.Token
	reader *redact.Reader // nil until the caller is authenticated
	report consistency.Report
}

// readerOf returns the caller that w responds to. An unauthenticated caller owns nothing.
func readerOf(w http.ResponseWriter) *redact.Reader {
	if a, ok := w.(*response); ok && a.reader != nil {
		return a.reader
	}
	return &redact.Reader{}
}

func (a *response) WriteHeader(status int) {
	if a.status == 0 {
		a.status = status
		setOutcome(a.Header(), status, a.report.Outcome())
	}
	a.ResponseWriter.WriteHeader(status)
}

func (a *response) Write(b []byte) (int, error) {
	if a.status == 0 {
		a.WriteHeader(http.StatusOK)
	}
	return a.ResponseWriter.Write(b)
}

// Unwrap is for http.ResponseController.
func (a *response) Unwrap() http.ResponseWriter { return a.ResponseWriter }

// httpLog logs an http.Server's connection errors at debug level.
type httpLog struct{ to logrus.FieldLogger }

func (l httpLog) Write(b []byte) (int, error) {
	l.to.Debug(string(bytes.TrimSpace(b)))
	return len(b), nil
}
