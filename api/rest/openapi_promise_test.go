package rest_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"reflect"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/tests/contract"
)

var readDocument = sync.OnceValues(func() (*contract.Document, error) {
	b, err := os.ReadFile("openapi.json")
	if err != nil {
		return nil, err
	}
	return contract.Read(b)
})

// document returns the document in openapi.json.
func document(t *testing.T) *contract.Document {
	t.Helper()
	doc, err := readDocument()
	testkit.Must(t, err)
	return doc
}

// checkAnswer fails the test if an answer does not match openapi.json. The tests call it for every
// answer that they get.
func checkAnswer(t *testing.T, req *http.Request, res *http.Response, body string) {
	t.Helper()
	doc := document(t)
	op := doc.Find(req.Method, req.URL.EscapedPath())
	if err := doc.Check(op, req.Method, res, []byte(body)); err != nil {
		t.Errorf("%s %.200s: %v", req.Method, req.URL, err)
	}
}

func TestDocumentIsServed(t *testing.T) {
	res, body := ask(t, request(t, "GET", serve(t, newFake(), nil).URL+"/openapi.json", ""))
	equal(t, "status", res.StatusCode, 200)
	want, err := os.ReadFile("openapi.json")
	equal(t, "error", err, nil)
	equal(t, "the document is the file", body == string(want), true)
	var doc struct{ OpenAPI string }
	equal(t, "error", json.Unmarshal(want, &doc), nil)
	equal(t, "version", doc.OpenAPI, "3.0.3")
	if bytes.Contains(want, []byte("oneOf")) {
		t.Error("the document has a oneOf, which generators do not make good types of")
	}
	var all any
	equal(t, "error", json.Unmarshal(want, &all), nil)
	checkNullable(t, all, "#")
}

// checkNullable checks that each schema in v that can be null has a type beside that, since
// generators ignore or refuse it otherwise.
func checkNullable(t *testing.T, v any, at string) {
	t.Helper()
	switch v := v.(type) {
	case map[string]any:
		if v["nullable"] == true && v["type"] == nil {
			t.Errorf("%s is nullable and has no type", at)
		}
		for key, part := range v {
			checkNullable(t, part, at+"/"+key)
		}
	case []any:
		for i, part := range v {
			checkNullable(t, part, fmt.Sprintf("%s/%d", at, i))
		}
	}
}

// TestExamples checks that each type in a request or an answer has an example. [contract.Read] has compared them
// with their schemas.
func TestExamples(t *testing.T) {
	doc := document(t)
	snake := regexp.MustCompile(`^[a-z][a-z0-9_]*$`)
	for name, s := range doc.Components.Schemas {
		for field := range s.Value.Properties {
			if !snake.MatchString(field) {
				t.Errorf("%s has the field %s, which is not in snake_case", name, field)
			}
		}
	}
	for _, op := range doc.Operations() {
		var forms []openapi3.Content
		if op.RequestBody != nil {
			forms = append(forms, op.RequestBody.Value.Content)
		}
		for status, a := range op.Responses.Map() {
			if status < "400" {
				forms = append(forms, a.Value.Content)
			}
		}
		for _, form := range forms {
			for media, c := range form {
				s := c.Schema.Value
				if s.Type.Is("array") {
					s = s.Items.Value
				}
				if s.Type.Is("object") && s.Example == nil && len(s.Properties) > 0 {
					t.Errorf("no example of what %s has as %s: the route has that of a request, openapi_test.go that of an answer",
						op.OperationID, media)
				}
			}
		}
	}
}

// TestExampleRequests sends the example of each body, and checks that the server accepts it.
func TestExampleRequests(t *testing.T) {
	doc := document(t)
	for _, op := range doc.Operations() {
		if op.RequestBody == nil || op.RequestBody.Value.Content["application/json"] == nil {
			continue
		}
		f := newFake()
		if op.OperationID != "createJob" {
			f.put(webJob())
		}
		path := strings.NewReplacer("{name}", "web", "/tasks/{id}", "/tasks/web.0", "{id}", "n1").Replace(op.Path)
		example := op.RequestBody.Value.Content["application/json"].Schema.Value.Example
		if rec := record(f, op.Method, path, text(example)); rec.Code >= 300 {
			t.Errorf("%s with its own example: %d %s", op.OperationID, rec.Code, rec.Body)
		}
	}
}

// TestEveryFieldIsDescribed sets all fields of the types in answers, and checks that the document
// has exactly these fields.
func TestEveryFieldIsDescribed(t *testing.T) {
	doc := document(t)
	source := readSource(t, "..")
	for name, v := range map[string]any{
		"Job": &api.Job{}, "Task": &api.Task{}, "Node": &api.Node{}, "Sheet": &api.Sheet{},
		"Explanation": &api.Explanation{}, "Version": &api.Version{}, "Problem": &rest.Problem{},
	} {
		fillAll(t, source, reflect.ValueOf(v).Elem())
		answer := []byte(text(v))
		s := doc.Components.Schemas[name].Value
		if err := contract.Valid(s, answer); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		var fields map[string]any
		testkit.Must(t, json.Unmarshal(answer, &fields))
		for field := range s.Properties {
			if _, ok := fields[field]; !ok {
				t.Errorf("the document has %s.%s, which no answer has", name, field)
			}
		}
	}
}

// fillAll sets v and all that it contains to values that are not zero.
func fillAll(t *testing.T, s source, v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fillAll(t, s, v.Elem())
	case reflect.Struct:
		if v.Type() == reflect.TypeFor[time.Time]() {
			v.Set(reflect.ValueOf(noon))
			return
		}
		for _, field := range v.Fields() {
			fillAll(t, s, field)
		}
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fillAll(t, s, v.Index(0))
	case reflect.Array:
		for i := range v.Len() {
			fillAll(t, s, v.Index(i))
		}
	case reflect.Map:
		elem := reflect.New(v.Type().Elem()).Elem()
		fillAll(t, s, elem)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.ValueOf("a"), elem)
	case reflect.String:
		word := "x"
		if values := s.values[v.Type().Name()]; len(values) > 0 {
			word = values[0]
		}
		v.SetString(word)
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int, reflect.Int64:
		v.SetInt(1)
	case reflect.Uint64:
		v.SetUint(1)
	case reflect.Float64:
		v.SetFloat(0.5)
	default:
		t.Fatalf("no value for a %s", v.Kind())
	}
}

// TestDocumentHasEveryCode checks that the document has all error codes and their statuses.
func TestDocumentHasEveryCode(t *testing.T) {
	doc := document(t)
	codes := doc.Components.Schemas["Code"].Value.Enum
	equal(t, "codes", len(codes), len(allCodes(t)))
	for i, code := range allCodes(t) {
		equal(t, "code", codes[i], any(string(code)))
		if doc.Components.Responses[fmt.Sprintf("Problem%d", rest.Status(code))] == nil {
			t.Errorf("the document has no answer with the status of %s", code)
		}
	}
}
