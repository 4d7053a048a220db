package jobfile

import (
	"cmp"
	"encoding/json"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/exitae337/orchestergo/api/yamltext"
)

// An entry is a member of a mapping, or an item of a list. An item is its own key, and its name is its index.
type entry struct {
	name       string
	key, value *yaml.Node
}

// entries returns the entries of n, with aliases and merge keys (<<) resolved. A duplicate key stays, so that the decoder reports it.
func entries(n *yaml.Node) (all []entry) {
	if n.Kind == yaml.SequenceNode {
		for i, item := range n.Content {
			all = append(all, entry{strconv.Itoa(i), item, cmp.Or(item.Alias, item)})
		}
		return all
	}

	var merged []entry
	seen := map[string]bool{}
	for pair := range slices.Chunk(n.Content, 2) {
		e := entry{key: cmp.Or(pair[0].Alias, pair[0]), value: cmp.Or(pair[1].Alias, pair[1])}
		e.name = e.key.Value
		sources := []entry{e}
		if e.value.Kind == yaml.SequenceNode {
			sources = entries(e.value)
		}
		if e.key.Tag == "!!merge" && !slices.ContainsFunc(sources, func(s entry) bool { return s.value.Kind != yaml.MappingNode }) {
			merged = append(merged, sources...)
			continue
		}
		all = append(all, e)
		seen[e.name] = true
	}

	// The mapping's own keys win, and then those of earlier sources.
	for _, source := range merged {
		added := slices.DeleteFunc(entries(source.value), func(e entry) bool { return seen[e.name] })
		for _, e := range added {
			all = append(all, e)
			seen[e.name] = true
		}
	}
	return all
}

// appendJSON appends the value of e, which will be decoded into the type t.
func appendJSON(out []byte, e entry, t reflect.Type) (_ []byte, err error) {
	if !strings.HasPrefix(e.value.Tag, "!!") || e.value.Tag == "!!binary" {
		return nil, fault(e.value, "a value that starts with ! must be quoted")
	}
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if e.name == "mode" && t.Kind() == reflect.Int && isAmbiguousMode(e) {
		return nil, fault(e.value, "mode: write file permissions in octal with a leading zero, such as 0444")
	}
	if e.value.Kind == yaml.ScalarNode {
		return append(out, scalar(e, t)...), nil
	}

	brackets := "[]"
	if e.value.Kind == yaml.MappingNode {
		brackets = "{}"
	}
	out = append(out, brackets[0])
	for i, inner := range entries(e.value) {
		if i > 0 {
			out = append(out, ',')
		}
		if e.value.Kind == yaml.MappingNode {
			if inner.key.Kind != yaml.ScalarNode || inner.key.Tag == "!!merge" {
				return nil, fault(inner.key, "expected NAME: VALUE, or << with a mapping; text that starts with { must be quoted")
			}
			if inner.key.Style == 0 && yamltext.FindNoBreakSpace(inner.name) != nil {
				return nil, fault(inner.key, "this line is indented with non-breaking spaces; replace them with regular spaces")
			}
			out = append(out, quote(inner.name)+":"...)
		}
		out, err = appendJSON(out, inner, innerType(t, inner.name))
		if err != nil {
			return nil, err
		}
	}
	return append(out, brackets[1]), nil
}

// innerType returns the type of the named field or item of t. Unknown fields and the items of an api.StringList are strings.
func innerType(t reflect.Type, name string) reflect.Type {
	switch t.Kind() {
	case reflect.Map, reflect.Slice:
		return t.Elem()
	case reflect.Struct:
		for _, field := range reflect.VisibleFields(t) {
			if tag, _, _ := strings.Cut(field.Tag.Get("json"), ","); tag == name {
				return field.Type
			}
		}
	}
	return reflect.TypeFor[string]()
}

var octalNumber = regexp.MustCompile(`^0o?[0-7]*$`)

// isAmbiguousMode reports whether e has a number that YAML does not read as octal, such as 444. A name in double quotes is exempt: it
// marks JSON within a YAML file, and JSON has only decimal numbers.
func isAmbiguousMode(e entry) bool {
	isNumber := e.value.Tag == "!!int" || e.value.Tag == "!!float"
	return isNumber && !octalNumber.MatchString(e.value.Value) && e.key.Style != yaml.DoubleQuotedStyle
}

var leadingZeros = regexp.MustCompile(`^(-?)0+(\d)`)

// scalar returns the value of e as JSON. The type of the field decides what is text, because YAML alone would turn 1.10 into 1.1.
func scalar(e entry, t reflect.Type) string {
	text := e.value.Value
	switch {
	case e.value.Tag == "!!null":
		return "null"
	case e.value.Tag == "!!str" || t.Kind() == reflect.String:
		return quote(text)
	case e.name != "mode": // only file permissions are octal
		text = leadingZeros.ReplaceAllString(text, "$1$2")
	}
	if json.Valid([]byte(text)) && e.value.Tag != "!!float" {
		return text
	}

	// YAML has more spellings than JSON, such as .5, 0400 and True. Scenario files may also have 2.0 for an integer.
	var value any
	decodeErr := e.value.Decode(&value)
	converted, err := json.Marshal(value)
	if decodeErr != nil || err != nil {
		return quote(text) // the decoder says what it expects
	}
	return string(converted)
}

func quote(text string) string {
	quoted, _ := json.Marshal(text) // cannot fail
	return string(quoted)
}
