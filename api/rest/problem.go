package rest

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// problemType is the prefix of a problem's type, which ends in the error code. The URL does not
// lead to the documentation, but it must not change, because clients may compare it.
const problemType = "https://github.com/exitae337/orchestergo/blob/main/api/rest/PROBLEMS.md#"

// maxProblem is the maximum number of bytes that the client reads from an error response.
const maxProblem = 2 << 20

// Status returns the HTTP status of a code, and 500 for an unknown code.
func Status(code api.Code) int { return code.Info().Status }

// problem is an error response in the RFC 9457 problem details format.
type problem struct {
	Type     string           `json:"type"`
	Title    string           `json:"title"`
	Status   int              `json:"status"`
	Detail   string           `json:"detail"`
	Instance string           `json:"instance"`
	Code     api.Code         `json:"code"`
	Errors   []api.FieldError `json:"errors,omitempty"`
	Hint     string           `json:"hint,omitempty"`
	Current  *api.Job         `json:"current,omitempty"`
}

// asError returns the *api.Error in err's chain, or an Internal error with err's message.
func asError(err error) *api.Error {
	if e, ok := errors.AsType[*api.Error](err); ok {
		return e
	}
	return &api.Error{Code: api.Internal, Detail: err.Error()}
}

// problemOf converts e to a problem. The instance is the request path.
func problemOf(e *api.Error, instance string) problem {
	return problem{
		Type: problemType + string(e.Code), Title: e.Code.Info().Title, Status: Status(e.Code),
		Detail: e.Detail, Instance: instance, Code: e.Code,
		Errors: e.Fields, Hint: e.Hint, Current: e.Current,
	}
}

// ProblemJSON encodes e as an API error response, on one line without a trailing newline. The instance field is empty.
func ProblemJSON(e *api.Error) ([]byte, error) { return json.Marshal(problemOf(e, "")) }

// writeProblem writes err as an error response.
func writeProblem(w http.ResponseWriter, r *http.Request, err error) {
	about := ""
	if strings.HasPrefix(r.URL.Path, pathJobs) || strings.HasPrefix(r.URL.Path, "/v1/tasks") {
		about = pathName(r)
	}
	e := readerOf(w).Fault(about, asError(err))

	p := problemOf(e, r.URL.EscapedPath())
	if p.Status == http.StatusServiceUnavailable || p.Status == http.StatusTooManyRequests {
		seconds := max(1, math.Ceil(e.RetryAfter.Seconds()))
		w.Header().Set("Retry-After", strconv.FormatFloat(seconds, 'f', 0, 64))
	}
	_ = writeBody(w, "application/problem+json", p.Status, p) // cannot fail: all fields can be encoded
}

// readProblem decodes an error response. It returns an *api.Error if the body contains this API's problem details. It does not close the
// body.
func readProblem(res *http.Response) error {
	body, err := io.ReadAll(io.LimitReader(res.Body, maxProblem))
	if err != nil {
		return fmt.Errorf("cannot read the response %s: %w", res.Status, err)
	}
	var p problem
	if json.Unmarshal(body, &p) != nil || p.Code == "" {
		text := strings.TrimSpace(string(body))
		return fmt.Errorf("unexpected response %s (is this the address of an orch API?): %.200q", res.Status, text)
	}
	e := &api.Error{Code: p.Code, Detail: p.Detail, Fields: p.Errors, Hint: p.Hint, Current: p.Current}
	if seconds, err := strconv.ParseUint(res.Header.Get("Retry-After"), 10, 31); err == nil {
		e.RetryAfter = time.Duration(seconds) * time.Second
	}
	return e
}
