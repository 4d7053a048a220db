// Package contract checks HTTP responses against orch's own OpenAPI document.
package contract

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/getkin/kin-openapi/openapi3"
)

// Document is an OpenAPI document.
type Document struct{ *openapi3.T }

// Operation is a method of a path.
type Operation struct {
	*openapi3.Operation
	Method, Path string
}

// Read reads an OpenAPI document, and validates it with its examples. It makes the schemas strict: an object can have only the fields
// that they name.
func Read(b []byte) (*Document, error) {
	d, err := openapi3.NewLoader().LoadFromData(b)
	if err != nil {
		return nil, fmt.Errorf("read the document: %w", err)
	}
	for _, s := range d.Components.Schemas {
		if s := s.Value; len(s.Properties) > 0 && s.AdditionalProperties.Schema == nil {
			s.AdditionalProperties.Has = new(bool)
		}
	}
	for _, s := range d.Components.Schemas {
		for _, p := range s.Value.Properties { // an allOf around a reference adds a description, and maybe null
			if len(p.Value.AllOf) == 1 {
				inner := *p.Value.AllOf[0].Value
				inner.Nullable = p.Value.Nullable
				p.Value = &inner
			}
		}
	}
	return &Document{d}, d.Validate(context.Background())
}

// Operations returns all operations, sorted by path and method.
func (d *Document) Operations() []*Operation {
	var all []*Operation
	for _, path := range d.Paths.InMatchingOrder() {
		for method, op := range d.Paths.Value(path).Operations() {
			all = append(all, &Operation{op, method, path})
		}
	}
	slices.SortFunc(all, func(a, b *Operation) int { return strings.Compare(a.Path+" "+a.Method, b.Path+" "+b.Method) })
	return all
}

// Find returns the operation for a request, or nil. HEAD counts as GET.
func (d *Document) Find(method, path string) *Operation {
	if method == http.MethodHead {
		method = http.MethodGet
	}
	for _, op := range d.Operations() {
		if op.Method == method && matches(op.Path, path) {
			return op
		}
	}
	return nil
}

// matches reports whether an escaped path matches the pattern of an operation.
func matches(pattern, path string) bool {
	want := strings.Split(pattern, "/")
	got := strings.Split(path, "/")
	if len(want) != len(got) {
		return false
	}
	for i := range want {
		isName := got[i] != "" && got[i] != "." && got[i] != ".."
		if want[i] != got[i] && !(strings.HasPrefix(want[i], "{") && isName) {
			return false
		}
	}
	return true
}

// Streams reports whether the operation can answer with a stream.
func (o *Operation) Streams() bool {
	for _, a := range o.Responses.Map() {
		if a.Value.Content["text/event-stream"] != nil || a.Value.Content["application/x-ndjson"] != nil {
			return true
		}
	}
	return false
}

// Check returns an error if a response breaks the document: if its status, its code or a field of its body is not in the document, or
// if a header is missing. The op is nil for a path that the document does not have, or a method that the path does not have.
func (d *Document) Check(op *Operation, method string, res *http.Response, body []byte) error {
	if op == nil {
		return d.checkProblem(res, body, nil)
	}
	promised := op.Responses.Status(res.StatusCode)
	if promised == nil {
		return fmt.Errorf("%s is not to answer with %d: %.300s", op.OperationID, res.StatusCode, body)
	}
	for name := range promised.Value.Headers {
		if op.mandatory(name, res.StatusCode) && res.Header.Get(name) == "" {
			return fmt.Errorf("%s: the answer %d has no %s", op.OperationID, res.StatusCode, name)
		}
	}
	if method == http.MethodHead {
		return nil
	}
	if res.StatusCode >= 400 {
		return d.checkProblem(res, body, op.Extensions["x-codes"].([]any))
	}
	media := res.Header.Get("Content-Type")
	form := promised.Value.Content.Get(media)
	if form == nil && (len(promised.Value.Content) > 0 || len(body) > 0) {
		return fmt.Errorf("%s is not to answer in the form %q: %.300s", op.OperationID, media, body)
	}
	if form == nil || !strings.HasPrefix(media, "application/json") {
		return nil
	}
	if err := Valid(form.Schema.Value, body); err != nil {
		return fmt.Errorf("%s: the answer %d: %w", op.OperationID, res.StatusCode, err)
	}
	return nil
}

// mandatory reports whether a header that the document lists must be in a response with that status. The response to a dry run has
// status 200 and no headers about a write.
func (o *Operation) mandatory(name string, status int) bool {
	if o.Parameters.GetByInAndName("query", "dry_run") != nil && status == http.StatusOK {
		return name == "Orch-Node" || name == "Orch-View"
	}
	if name == "Orch-Durable" {
		return o.Parameters.GetByInAndName("header", "Idempotency-Key") != nil // only the write of a job always has it
	}

	optional := []string{
		"Link", "Orch-Consistency", "Orch-Existed", "Orch-Log-Faults", "Orch-Log-Unreachable", "Orch-Refused", "Orch-Request-Warning",
		"Orch-Unresolved", "Warning",
	}
	return !slices.Contains(optional, name)
}

// checkProblem returns an error unless the response is a problem with one of the codes. Nil allows every code.
func (d *Document) checkProblem(res *http.Response, body []byte, codes []any) error {
	if got := res.Header.Get("Content-Type"); got != "application/problem+json" {
		return fmt.Errorf("the refusal %d is of the type %q: %.300s", res.StatusCode, got, body)
	}
	if err := Valid(d.Components.Schemas["Problem"].Value, body); err != nil {
		return fmt.Errorf("the refusal %d: %w", res.StatusCode, err)
	}
	var p struct {
		Code   string
		Status int
	}
	if err := json.Unmarshal(body, &p); err != nil {
		return err
	}
	if p.Status != res.StatusCode || codes != nil && !slices.Contains(codes, any(p.Code)) {
		return fmt.Errorf("the refusal %d has the status %d and the code %s, of %v", res.StatusCode, p.Status, p.Code, codes)
	}
	return nil
}

// Valid returns an error unless a JSON text matches a schema.
func Valid(s *openapi3.Schema, text []byte) error {
	var v any
	dec := json.NewDecoder(bytes.NewReader(text))
	dec.UseNumber()
	if err := dec.Decode(&v); err != nil {
		return fmt.Errorf("not JSON: %w", err)
	}
	return s.VisitJSON(v, openapi3.DisableSchemaErrorDetails()) // the details have schemas, which may contain themselves
}
