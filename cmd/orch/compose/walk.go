package compose

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
)

// visit walks v, a loaded project or a part of one, and calls each for every value that is not empty. Each gets the path of the
// value and its kind, which is that path without names and indexes, as in the table of keys: "services.ports.mode" for
// services, web, ports, 0, mode. The walk goes on below a value if each returns true.
func visit(v reflect.Value, kind string, path []string, each func(kind string, path []string) bool) {
	if v.IsZero() || (v.Kind() == reflect.Slice || v.Kind() == reflect.Map) && v.Len() == 0 {
		return
	}
	below := func(name string) []string { return append(slices.Clip(path), name) }
	switch {
	case v.Kind() == reflect.Pointer:
		visit(v.Elem(), kind, path, each)
	case v.Type() == reflect.TypeFor[types.Extensions]():
		for _, name := range slices.Sorted(maps.Keys(v.Interface().(types.Extensions))) {
			each(strings.TrimPrefix(kind+"."+name, "."), below(name))
		}
	case v.Kind() == reflect.Map && hasKeys(v.Type().Elem()):
		names := v.MapKeys()
		slices.SortFunc(names, func(a, b reflect.Value) int { return strings.Compare(a.String(), b.String()) })
		for _, name := range names {
			visit(v.MapIndex(name), kind, below(name.String()), each)
		}
	case v.Kind() == reflect.Slice && hasKeys(v.Type().Elem()):
		for i := range v.Len() {
			visit(v.Index(i), kind, below(strconv.Itoa(i)), each)
		}
	case v.Kind() != reflect.Struct:
		each(kind, path)
	case kind == "" || each(kind, path):
		visitFields(v, kind, path, each)
	}
}

func visitFields(v reflect.Value, kind string, path []string, each func(kind string, path []string) bool) {
	for i := range v.NumField() {
		field := v.Type().Field(i)
		name, inline := yamlName(field)
		switch {
		case name == "-":
		case field.Type == reflect.TypeFor[types.Extensions]():
			visit(v.Field(i), kind, path, each)
		case inline:
			visitFields(v.Field(i), kind, path, each)
		default:
			visit(v.Field(i), strings.TrimPrefix(kind+"."+name, "."), append(slices.Clip(path), name), each)
		}
	}
}

// yamlName returns the key that stands for a field in a file, "-" if none does, and whether the keys of the
// field stand beside those of the others.
func yamlName(f reflect.StructField) (name string, inline bool) {
	name, options, _ := strings.Cut(f.Tag.Get("yaml"), ",")
	if !f.IsExported() {
		return "-", false
	}
	return cmp.Or(name, strings.ToLower(f.Name)), strings.Contains(options, "inline")
}

// count returns how many items the list with that path has in v, or -1 if there is no list.
func count(v reflect.Value, path []string) int {
	for v.Kind() == reflect.Pointer {
		v = v.Elem()
	}
	switch {
	case len(path) == 0 && v.Kind() == reflect.Slice:
		return v.Len()
	case len(path) == 0:
	case v.Kind() == reflect.Map:
		return count(v.MapIndex(reflect.ValueOf(path[0]).Convert(v.Type().Key())), path[1:])
	case v.Kind() == reflect.Slice:
		if i, err := strconv.Atoi(path[0]); err == nil && i < v.Len() {
			return count(v.Index(i), path[1:])
		}
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			if name, inline := yamlName(v.Type().Field(i)); inline && count(v.Field(i), path) >= 0 {
				return count(v.Field(i), path)
			} else if !inline && name == path[0] {
				return count(v.Field(i), path[1:])
			}
		}
	}
	return -1
}

// hasKeys reports whether values of that type have keys of their own in a file.
func hasKeys(t reflect.Type) bool {
	return t.Kind() == reflect.Struct || t.Kind() == reflect.Pointer && t.Elem().Kind() == reflect.Struct
}
