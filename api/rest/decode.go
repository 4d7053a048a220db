package rest

import (
	"bytes"
	"encoding"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/exitae337/orchestergo/api"
)

// maxFaults is the maximum number of field errors reported for a request body. Decoding stops there.
const maxFaults = 50

// maxItems returns the maximum length of a list with items of type t. The three bytes of an empty object can take hundreds in memory, so
// the size of the body is not limit enough. No valid request reaches these lengths; validation reports the exact limits.
func maxItems(t reflect.Type) int {
	switch {
	case t == reflect.TypeFor[api.AssumedTask](): // the only objects whose number is not validated
		return maxBody / len(`{"task":"a.0"}`)
	case t.Kind() == reflect.Struct:
		return 2 * api.MaxDomains
	}
	return maxBody / len(`"",`)
}

// decode decodes the JSON object in body into v, a pointer to a struct. Omitted fields keep their values. A null clears a list or map, and
// is treated as omitted for other types.
//
// Unlike encoding/json, decode matches field names exactly and rejects unknown fields. It reports all field errors at once, each with its
// JSON pointer.
func decode(body []byte, v any) error { return decodeAs("the body", body, v) }

// decodeAs is like [decode], but error messages refer to the input as subject.
func decodeAs(subject string, body []byte, v any) error {
	if !utf8.Valid(body) {
		return api.Errorf(api.BadRequest, "%s is not UTF-8", subject)
	}
	var raw json.RawMessage
	if err := json.Unmarshal(body, &raw); err != nil {
		return api.Errorf(api.BadRequest, "%s is not JSON: %s", subject, position(body, err))
	}
	d := decoder{fields: map[reflect.Type]map[string][]int{}}
	d.value(raw, reflect.ValueOf(v).Elem(), "#")
	return d.err(subject)
}

// DecodeJob decodes a job from JSON with the strict rules that a [Server] applies to requests. Error messages refer to the input as "it".
func DecodeJob(saved []byte, job *api.Job) error {
	err := decodeAs("it", saved, job)
	*job = job.Spec()
	return err
}

// position returns the text of err with the line and column, if it is a syntax error.
func position(body []byte, err error) string {
	var syntax *json.SyntaxError
	if !errors.As(err, &syntax) {
		return err.Error()
	}
	before := body[:min(int(syntax.Offset), len(body))]
	line := bytes.Count(before, []byte("\n")) + 1
	column := len(before) - (bytes.LastIndexByte(before, '\n') + 1)
	return fmt.Sprintf("line %d, column %d: %s", line, column, syntax)
}

// A decoder decodes a request body and collects field errors.
type decoder struct {
	wrong   []api.FieldError // malformed values
	unknown []api.FieldError // unknown fields
	invalid []api.FieldError // well-formed values that cannot be stored
	planned []api.FieldError // fields that this version does not support yet
	tooLong []api.FieldError // lists with more than maxItems

	fields map[reflect.Type]map[string][]int // the cache of fieldsOf
}

// isFull reports whether d has found as many errors as it can report.
func (d *decoder) isFull() bool { return len(d.wrong)+len(d.unknown)+len(d.tooLong) >= maxFaults }

// add appends a field error to a list, truncating long messages.
func add(to *[]api.FieldError, at, format string, args ...any) {
	detail := fmt.Sprintf(format, args...)
	if cut := []rune(detail); len(cut) > 300 {
		detail = string(cut[:300]) + "…"
	}
	*to = append(*to, api.FieldError{Pointer: at, Detail: detail})
}

// err combines the field errors into one error with the code of the most severe kind. It returns nil if there are none.
func (d *decoder) err(subject string) error {
	all := slices.Concat(d.wrong, d.unknown, d.invalid, d.planned, d.tooLong)
	if len(all) == 0 {
		return nil
	}
	e := &api.Error{Code: api.NotSupported, Detail: subject + " has fields that this version does not support yet"}
	if len(d.invalid) > 0 {
		e.Code, e.Detail = api.Invalid, "the job is not valid"
	}
	if len(d.unknown) > 0 {
		e.Code, e.Detail = api.UnknownField, subject+" has fields that are unknown to this version"
	}
	if len(d.wrong) > 0 {
		e.Code, e.Detail = api.BadRequest, subject+" has malformed fields"
	}
	if len(d.tooLong) > 0 {
		e.Code, e.Detail = api.TooLarge, subject+" has a list that is too long"
	}
	slices.SortStableFunc(all, func(a, b api.FieldError) int { return strings.Compare(a.Pointer, b.Pointer) })
	e.Fields = all[:min(len(all), maxFaults)]
	return e
}

// value decodes raw, which must be valid JSON, into v. The at argument is the JSON pointer of v.
func (d *decoder) value(raw json.RawMessage, v reflect.Value, at string) {
	_, isJSON := v.Addr().Interface().(json.Unmarshaler)
	_, isText := v.Addr().Interface().(encoding.TextUnmarshaler)
	kind := v.Kind()
	switch {
	case string(raw) == "null" && kind == reflect.Pointer: // in a map of pointers, null is a value
	case string(raw) == "null": // in a list or map, where a null cannot mean the default
		d.mismatch(raw, v, at)
	case isJSON || isText:
		d.leaf(raw, v, at)
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		d.value(raw, v.Elem(), at)
	case kind == reflect.Struct && raw[0] == '{':
		d.object(raw, v, at)
	case kind == reflect.Slice && raw[0] == '[':
		d.list(raw, v, at)
	case kind == reflect.Map && raw[0] == '{':
		v.Set(reflect.MakeMap(v.Type()))
		d.members(raw, at, func(key string, item json.RawMessage, at string) {
			elem := reflect.New(v.Type().Elem()).Elem()
			d.value(item, elem, at)
			v.SetMapIndex(reflect.ValueOf(key), elem)
		})
	case kind == reflect.String && raw[0] == '"':
		v.SetString(unquote(raw))
	default:
		d.leaf(raw, v, at)
	}
}

// list decodes a JSON array into a slice. It counts the items before it allocates them.
func (d *decoder) list(raw json.RawMessage, v reflect.Value, at string) {
	count := 0
	for items := openContainer(raw); items.PeekKind() != ']' && items.SkipValue() == nil; {
		count++
	}
	if count > maxItems(v.Type().Elem()) {
		add(&d.tooLong, at, "has too many items (%d)", count)
		return
	}

	v.Set(reflect.MakeSlice(v.Type(), count, count))
	items := openContainer(raw)
	for i := 0; i < count && !d.isFull(); i++ {
		item, _ := items.ReadValue() // cannot fail
		d.value(item, v.Index(i), at+"/"+strconv.Itoa(i))
	}
}

// members calls each for the members of a JSON object, with their pointers. Duplicate keys are errors because they are ambiguous.
func (d *decoder) members(raw json.RawMessage, at string, each func(key string, item json.RawMessage, at string)) {
	seen := map[string]bool{}
	for items := openContainer(raw); items.PeekKind() == '"' && !d.isFull(); {
		name, _ := items.ReadToken() // cannot fail
		key := name.String()
		item, _ := items.ReadValue() // likewise
		at := at + "/" + api.PointerToken(key)
		if seen[key] {
			add(&d.wrong, at, "is given twice")
		}
		seen[key] = true
		each(key, item, at)
	}
}

// object decodes a JSON object into the fields of a struct.
func (d *decoder) object(raw json.RawMessage, v reflect.Value, at string) {
	job, isJob := v.Addr().Interface().(*api.Job)
	var networks []string
	d.members(raw, at, func(key string, item json.RawMessage, at string) {
		index, known := d.fieldsOf(v.Type())[key]
		switch {
		case isJob && readOnly(key):
		case isJob && key == "networks":
			if string(item) != "null" {
				d.value(item, reflect.ValueOf(&networks).Elem(), at)
			}
		case isJob && key == "project":
			add(&d.planned, at, "is not supported in this version; set the project with the label orch.project")
		case !known:
			add(&d.unknown, at, "is not a known field%s", suggestField(v.Type(), key))
		case string(item) == "null":
			empty(v.FieldByIndex(index))
		default:
			d.value(item, v.FieldByIndex(index), at)
		}
	})

	// The field networks is stored in a label, so it is applied after the field labels, wherever that is in the object.
	if networks != nil && len(d.wrong) == 0 {
		if e, ok := errors.AsType[*api.Error](job.ChooseNetworks(networks)); ok {
			for _, field := range e.Fields {
				add(&d.invalid, at+strings.TrimPrefix(field.Pointer, "#"), "%s", field.Detail)
			}
		}
	}
}

// fieldsOf returns the indexes of the fields of the struct t, including those of embedded structs, by their names in JSON.
func (d *decoder) fieldsOf(t reflect.Type) map[string][]int {
	if d.fields[t] == nil {
		d.fields[t] = map[string][]int{}
		for _, f := range reflect.VisibleFields(t) {
			if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); !f.Anonymous {
				d.fields[t][name] = f.Index
			}
		}
	}
	return d.fields[t]
}

// openContainer returns a decoder at the first item of a valid JSON array or object. The items that it reads refer to raw.
func openContainer(raw json.RawMessage) *jsontext.Decoder {
	// Duplicate keys are reported with their pointers, and a lone surrogate becomes U+FFFD, as in package json.
	items := jsontext.NewDecoder(bytes.NewBuffer(raw), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	_, _ = items.ReadToken() // cannot fail
	return items
}

// unquote decodes a valid JSON string.
func unquote(raw json.RawMessage) string {
	if !bytes.ContainsRune(raw, '\\') {
		return string(raw[1 : len(raw)-1])
	}
	var text string
	_ = json.Unmarshal(raw, &text) // cannot fail
	return text
}

// jobSynonyms maps the names that Compose, Nomad and Kubernetes use to the fields of a job.
var jobSynonyms = map[string]string{
	"args": "command", "cmd": "command", "container_name": "name", "count": "replicas", "environment": "env", "instances": "replicas",
	"mounts": "volumes", "network": "networks", "pull_policy": "pull", "scale": "replicas", "stop_grace_period": "stop_timeout",
	"workdir": "working_dir",
}

// suggestField returns a "did you mean" suggestion for an unknown key of the struct t, or "". It considers the names of t's fields, and
// then those of nested structs.
func suggestField(t reflect.Type, key string) string {
	if t == reflect.TypeFor[api.Autoscale]() && strings.HasPrefix(key, "min") {
		return "; the job's replicas field is the minimum"
	}
	if field, ok := jobSynonyms[strings.ToLower(key)]; ok && t == reflect.TypeFor[api.Job]() {
		return "; did you mean " + field + "?"
	}

	best, bestDistance := closestName(key, jsonNames(t))
	for _, outer := range reflect.VisibleFields(t) {
		if outer.Type.Kind() != reflect.Struct || outer.Anonymous {
			continue
		}
		if outer.Type == reflect.TypeFor[api.Autoscale]() {
			continue // whoever writes "cpu" in a job means its resources
		}
		if inner, distance := closestName(key, jsonNames(outer.Type)); distance < bestDistance {
			outerName, _, _ := strings.Cut(outer.Tag.Get("json"), ",")
			best = fmt.Sprintf(`"%s": {"%s": ...}`, outerName, inner)
			bestDistance = distance
		}
	}

	if best == "" {
		return ""
	}
	return "; did you mean " + best + "?"
}

// jsonNames returns the names that the fields of a struct have in JSON.
func jsonNames(t reflect.Type) (names []string) {
	for _, field := range reflect.VisibleFields(t) {
		if name, _, _ := strings.Cut(field.Tag.Get("json"), ","); name != "" && name != "-" {
			names = append(names, name)
		}
	}
	return names
}

// empty applies a JSON null to v. It clears a list or map, and leaves other types unchanged.
func empty(v reflect.Value) {
	switch v.Kind() {
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 0, 0))
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
	}
}

// leaf decodes a scalar, or a value with its own unmarshaler.
func (d *decoder) leaf(raw json.RawMessage, v reflect.Value, at string) {
	err := json.Unmarshal(raw, v.Addr().Interface())
	var kind *json.UnmarshalTypeError
	switch {
	case err == nil:
	case errors.As(err, &kind):
		d.mismatch(raw, v, at)
	default: // errors from package api already describe the expected value
		add(&d.wrong, at, "%s", err)
	}
}

// mismatch records that raw has the wrong type for v.
func (d *decoder) mismatch(raw json.RawMessage, v reflect.Value, at string) {
	got := "a boolean"
	switch raw[0] {
	case 'n':
		got = "null"
	case '"':
		got = "a string"
	case '{':
		got = "an object"
	case '[':
		got = "a list"
	case '-', '0', '1', '2', '3', '4', '5', '6', '7', '8', '9':
		got = string(raw)
	}

	help := ""
	if at != "#" { // a whole body has too many fields to list
		help = describeObject(v.Type())
	}
	if policy := string(raw); v.Type() == reflect.TypeFor[api.Restart]() && (policy == `"no"` || policy == `"on-failure"`) {
		help = `; for example: {"policy": ` + policy + "}"
	}
	add(&d.wrong, at, "must be %s, not %.60s%s", jsonType(v.Type()), got, help)
}

// objectExamples shows the objects for which Docker has a short form.
var objectExamples = map[reflect.Type]string{
	reflect.TypeFor[api.Port]():          `{"published": 8080, "target": 80}`,
	reflect.TypeFor[api.Restart]():       `{"policy": "always"}`,
	reflect.TypeFor[api.Volume]():        `{"type": "volume", "source": "data", "target": "/data"}`,
	reflect.TypeFor[map[string]string](): `{"NAME": "value"}`,
}

// describeObject returns an example or the fields of t, to append to an error message. It returns "" if t is no object.
func describeObject(t reflect.Type) string {
	if example, ok := objectExamples[t]; ok {
		return "; for example: " + example
	}
	if t.Kind() == reflect.Struct && len(jsonNames(t)) > 0 {
		return "; its fields are " + strings.Join(jsonNames(t), ", ")
	}
	return ""
}

// jsonType describes the JSON value expected for t.
func jsonType(t reflect.Type) string {
	if t == reflect.TypeFor[api.Duration]() {
		return `a duration such as "10s"`
	}
	if t == reflect.TypeFor[api.StringList]() {
		return "a list of strings"
	}
	switch t.Kind() {
	case reflect.String:
		return "a string"
	case reflect.Bool:
		return "true or false"
	case reflect.Slice:
		return "a list"
	case reflect.Struct, reflect.Map:
		return "an object"
	}
	return "an integer (digits only)"
}

// readOnly reports whether the cluster sets this field of a job. Such fields are ignored in a body,
// so that a job can be read, edited and sent back.
func readOnly(name string) bool {
	switch name {
	case "id", "generation", "etag", "template_hash", "created_at",
		"updated_at", "coordinator", "status", "durability", "plan", "rolled_back", "warnings":
		return true
	}
	return false
}
