package rest_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
)

// object is a JSON object of the document.
type object = map[string]any

// schemas generates the schema of each type in a request or an answer by reflection, so that the
// document has the same fields as the structs.
type schemas struct {
	source source
	named  object // the schemas so far, by name
}

// required has the fields that a request must have, by type.
var required = map[string][]string{"Job": {"name"}, "Port": {"published"}, "scaling": {"replicas"}}

// of returns the schema of t. A struct of package api has another schema if it is sent in a
// request, since fields with a default can be missing there.
func (s schemas) of(t reflect.Type, sent bool) object {
	switch t {
	case reflect.TypeFor[api.Duration]():
		return object{"type": "string", "description": s.source.types["Duration"], "example": "1m30s"}
	case reflect.TypeFor[api.StringList]():
		return s.of(reflect.TypeFor[[]string](), sent)
	case reflect.TypeFor[api.CPUs]():
		return object{"type": "number", "format": "double",
			"description": "a number of cores with at most three decimal places; a request can also have it as a string", "example": 0.25}
	case reflect.TypeFor[api.Bytes]():
		return object{"type": "integer", "format": "int64",
			"description": "bytes; a request can also have a string such as \"64MiB\"", "example": 64 << 20}
	case reflect.TypeFor[time.Time]():
		return object{"type": "string", "format": "date-time"}
	}
	switch t.Kind() {
	case reflect.Pointer:
		return s.of(t.Elem(), sent)
	case reflect.Struct:
		return s.ref(t, sent)
	case reflect.Slice:
		if t.Elem().Kind() == reflect.Uint8 {
			return object{"type": "string", "format": "byte"}
		}
		return object{"type": "array", "items": s.of(t.Elem(), sent)}
	case reflect.Array:
		return object{"type": "array", "items": s.of(t.Elem(), sent), "minItems": t.Len(), "maxItems": t.Len()}
	case reflect.Map:
		if t.Elem().Kind() == reflect.Interface {
			return object{"type": "object"}
		}
		if t.Name() != "" {
			return s.ref(t, sent)
		}
		return object{"type": "object", "additionalProperties": s.of(t.Elem(), sent)}
	case reflect.String:
		if t.PkgPath() != "" {
			return s.ref(t, false)
		}
		return object{"type": "string"}
	case reflect.Bool:
		return object{"type": "boolean"}
	case reflect.Float64:
		return object{"type": "number", "format": "double"}
	case reflect.Int64, reflect.Uint64:
		return object{"type": "integer", "format": "int64"}
	case reflect.Int:
		return object{"type": "integer"}
	}
	panic("openapi: no schema for " + t.String())
}

// ref returns a reference to the schema of a named type, and generates it the first time.
func (s schemas) ref(t reflect.Type, sent bool) object {
	name := strings.ToUpper(t.Name()[:1]) + t.Name()[1:]
	if sent && strings.HasSuffix(t.PkgPath(), "/api") {
		name += "Spec"
	}
	if _, done := s.named[name]; !done {
		s.named[name] = nil // ends the recursion for a type that contains itself
		switch t.Kind() {
		case reflect.Struct:
			s.named[name] = s.structure(t, sent)
		case reflect.Map: // of strings or null
			s.named[name] = object{"type": "object", "additionalProperties": object{"type": "string", "nullable": true}}
		default:
			s.named[name] = s.words(t)
		}
		doc := s.source.types[t.Name()]
		if name == "JobSpec" {
			doc = "A job in a request. It needs a name and an image, or a command with the process driver. Other fields have defaults."
		}
		if doc != "" {
			s.named[name].(object)["description"] = doc
		}
	}
	return object{"$ref": "#/components/schemas/" + name}
}

// words returns the schema of a named string type, with its values if it has constants. The kinds of alerts and warnings are open sets.
// As an enum, the alerts would also rename the error codes in generated clients, since both have table_full.
func (s schemas) words(t reflect.Type) object {
	o := object{"type": "string"}
	isOpen := t == reflect.TypeFor[api.AlertKind]() || t == reflect.TypeFor[api.WarningCode]()
	if values := s.source.values[t.Name()]; len(values) > 0 && !isOpen {
		o["enum"] = values
	}
	return o
}

// aboutNetworks describes the only field of a request that [api.Job] lacks. The decoder stores it with [api.Job.ChooseNetworks].
const aboutNetworks = `the full names of the networks to join, such as "shop_default", in place of the project's default network. ` +
	`The name "default" means that network. The list replaces the label "orch.networks", in which responses show it`

func (s schemas) structure(t reflect.Type, sent bool) object {
	o := object{"type": "object"}
	properties, must := object{}, []string{}
	for _, f := range reflect.VisibleFields(t) {
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		if f.Anonymous || name == "-" {
			continue
		}
		owner := t
		if n := len(f.Index) - 1; n > 0 { // a field of an embedded struct, which can be missing
			owner = t.FieldByIndex(f.Index[:n]).Type
			if owner.Kind() == reflect.Pointer {
				owner = owner.Elem()
			}
		}
		p := s.of(f.Type, sent)
		about := s.source.fields[owner.Name()+"."+f.Name]
		isJob := t == reflect.TypeFor[api.Job]()
		if sent && isJob && rest.ReadOnly(name) {
			p = s.of(f.Type, false)
			about = "set by the cluster; ignored in a request"
		}
		optional := strings.HasPrefix(options, "omit") || owner != t
		_, isRef := p["$ref"]
		null := f.Type.Kind() == reflect.Pointer && !optional && !sent
		if isRef && (about != "" || null || isJob) { // a $ref can have no description beside it
			p = object{"allOf": []any{p}}
		}
		if about != "" {
			p["description"] = about
		}
		if null {
			if isRef { // nullable means nothing without a type beside it
				p["type"] = "object"
			}
			p["nullable"] = true
		}
		if value := reflect.ValueOf(api.NewJob()); sent && isJob && !value.FieldByIndex(f.Index).IsZero() {
			p["default"] = value.FieldByIndex(f.Index).Interface()
		}
		properties[name] = p
		if !optional && !sent || sent && slices.Contains(required[t.Name()], name) {
			must = append(must, name)
		}
	}
	if sent && t == reflect.TypeFor[api.Job]() {
		properties["networks"] = object{"type": "array", "items": object{"type": "string"}, "description": aboutNetworks}
	}
	o["properties"] = properties
	if len(must) > 0 {
		o["required"] = must
	}
	if sent {
		o["additionalProperties"] = false
	}
	return o
}

// layout returns v as JSON, with each value that fits on one line.
func layout(v any) (string, error) {
	text, err := json.Marshal(v)
	if err != nil {
		return "", err
	}
	dec := json.NewDecoder(bytes.NewReader(text)) // as maps, whose keys come out sorted
	dec.UseNumber()
	if err := dec.Decode(&v); err != nil {
		return "", err
	}
	var b bytes.Buffer
	err = lay(&b, v, "\n")
	return b.String() + "\n", err
}

// lay writes v. Its line begins with indent, which includes the line break.
func lay(b *bytes.Buffer, v any, indent string) error {
	var line bytes.Buffer
	enc := json.NewEncoder(&line)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		return err
	}
	short := line.Len()+len(indent) < 160
	switch v := v.(type) {
	case object:
		if short {
			break
		}
		before := "{"
		for _, key := range slices.Sorted(maps.Keys(v)) {
			fmt.Fprintf(b, "%s%s %q: ", before, indent, key)
			before = ","
			if err := lay(b, v[key], indent+" "); err != nil {
				return err
			}
		}
		b.WriteString(indent + "}")
		return nil
	case []any:
		if short {
			break
		}
		before := "["
		for _, item := range v {
			b.WriteString(before + indent + " ")
			before = ","
			if err := lay(b, item, indent+" "); err != nil {
				return err
			}
		}
		b.WriteString(indent + "]")
		return nil
	}
	b.Write(bytes.TrimSpace(line.Bytes()))
	return nil
}
