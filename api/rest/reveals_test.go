package rest_test

import (
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/internal/redact"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
)

const (
	revealsFile = "testdata/reveals.txt"
	marker      = "5ec2e75ec2e75ec2e700"
)

// samples has a value for each class of revealsFile.
var samples = map[string]string{
	"":       "plain",
	"route":  "plain",
	"text":   "web.0 failed: unhealthy: " + marker,
	"output": marker,
	"value":  marker,
	"hash":   marker,
	"upload": api.FilesImage + marker,
}

// readClasses returns the class of each TYPE.FIELD in revealsFile.
func readClasses(t *testing.T) map[string]string {
	t.Helper()
	content, err := os.ReadFile(revealsFile)
	testkit.Must(t, err)

	classes := map[string]string{}
	for line := range strings.Lines(string(content)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		typeName, fields, _ := strings.Cut(line, ":")
		for word := range strings.FieldsSeq(fields) {
			field, class, _ := strings.Cut(word, "=")
			if samples[class] == "" {
				t.Fatalf("%s.%s has the unknown class %q", typeName, field, class)
			}
			classes[typeName+"."+field] = class
		}
	}
	return classes
}

// fillStrings sets every string below v to the sample for its field.
func fillStrings(v reflect.Value, sample string, sampleOf func(field string) string) {
	switch kind := v.Kind(); {
	case kind == reflect.String:
		v.SetString(sample)
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fillStrings(v.Elem(), sample, sampleOf)
	case kind == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fillStrings(v.Index(0), sample, sampleOf)
	case kind == reflect.Map:
		value := reflect.New(v.Type().Elem()).Elem()
		fillStrings(value, sample, sampleOf)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.Zero(v.Type().Key()), value)
	case kind == reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() || field.Anonymous {
				fillStrings(value, sampleOf(v.Type().Name()+"."+field.Name), sampleOf)
			}
		}
	}
}

// A new field fails this test until somebody has decided what it reveals, and until redaction agrees.
func TestEveryResponseFieldIsClassified(t *testing.T) {
	classes := readClasses(t)
	unused := maps.Clone(classes)
	sampleOf := func(field string) string {
		if _, ok := classes[field]; !ok {
			t.Errorf("%s is not classified: add it to %s", field, revealsFile)
			classes[field] = ""
		}
		delete(unused, field)
		return samples[classes[field]]
	}
	stranger := redact.NewReader(t.Context(), projects(), tokens[api.TokenPrefix+"SHOP"], "key")
	admin := redact.NewReader(t.Context(), projects(), api.Token{Role: api.AdminRole}, "key")

	for _, rt := range append(rest.Routes(), rest.Route{ID: "an error", Out: rest.Problem{}}) {
		if rt.Out == nil {
			continue
		}
		filled := reflect.New(reflect.TypeOf(rt.Out))
		fillStrings(filled.Elem(), "", sampleOf)
		stored := text(filled.Interface())

		shown := text(stranger.Apply(filled.Interface()))
		if before, _, leaks := strings.Cut(shown, marker); leaks {
			t.Errorf("%s shows a hidden value to another project, after %s", rt.ID, before[max(0, len(before)-80):])
		}
		equal(t, rt.ID+" for an admin, afterwards", text(admin.Apply(filled.Interface())), stored)
	}
	if len(unused) > 0 {
		t.Errorf("%s lists fields that no response has: %v", revealsFile, slices.Sorted(maps.Keys(unused)))
	}
}
