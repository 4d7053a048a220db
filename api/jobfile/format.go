package jobfile

import (
	"encoding/json"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v4"

	"github.com/exitae337/orchestergo/api"
)

// maxFlowList is the length of the text in a list up to which the list is written on one line.
const maxFlowList = 60

// Format returns the specification of a job as YAML, without the fields that have their defaults. [Parse] reads it back unchanged.
func Format(job api.Job) ([]byte, error) {
	defaults := api.NewJob()
	if job.Type != api.GlobalJob {
		defaults.Replicas = -1 // the number is always written, since it is edited most often
	}

	root := structNode(reflect.ValueOf(job.Spec()), reflect.ValueOf(defaults))
	return yaml.Dump(root, yaml.WithIndent(2), yaml.WithCompactSeqIndent(false), yaml.WithLineWidth(-1), yaml.WithUnicode(true))
}

// structNode returns the fields in which the struct v differs from defaults.
func structNode(v, defaults reflect.Value) *yaml.Node {
	mapping := &yaml.Node{Kind: yaml.MappingNode}
	for _, field := range reflect.VisibleFields(v.Type()) {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if name == "" || name == "-" {
			continue
		}
		value, usual := v.FieldByIndex(field.Index), defaults.FieldByIndex(field.Index)
		if reflect.DeepEqual(value.Interface(), usual.Interface()) {
			continue
		}

		var node *yaml.Node
		switch {
		case value.Kind() == reflect.Struct:
			node = structNode(value, usual)
		case name == "mode" && value.CanInt():
			node = plainNode(fmt.Sprintf("%#o", value.Int()))
		default:
			node = valueNode(value)
		}
		if node.Kind == yaml.ScalarNode || len(node.Content) > 0 {
			mapping.Content = append(mapping.Content, plainNode(name), node)
		}
	}
	return mapping
}

// valueNode returns a part of a job as people write it.
func valueNode(v reflect.Value) *yaml.Node {
	switch value := v.Interface().(type) {
	case api.Bytes:
		return plainNode(exactSize(value))
	case api.Duration:
		return plainNode(zeroUnits.ReplaceAllString(value.String(), "$1$2"))
	case api.StringList:
		return listNode(reflect.ValueOf(value.Items()))
	case api.Port:
		return structNode(v, reflect.ValueOf(api.Port{Protocol: "tcp"}))
	}

	switch v.Kind() {
	case reflect.Pointer:
		return valueNode(v.Elem())
	case reflect.Struct:
		return structNode(v, reflect.Zero(v.Type()))
	case reflect.Slice:
		return listNode(v)
	case reflect.String:
		return textNode(v.String())
	case reflect.Map:
		keys := v.MapKeys()
		slices.SortFunc(keys, func(a, b reflect.Value) int { return strings.Compare(a.String(), b.String()) })
		mapping := &yaml.Node{Kind: yaml.MappingNode}
		for _, key := range keys {
			mapping.Content = append(mapping.Content, textNode(key.String()), valueNode(v.MapIndex(key)))
		}
		return mapping
	}

	encoded, _ := json.Marshal(v.Interface()) // a number or a boolean, which cannot fail
	return plainNode(string(encoded))
}

// listNode returns the items of a slice. A short list of words gets one line.
func listNode(v reflect.Value) *yaml.Node {
	list := &yaml.Node{Kind: yaml.SequenceNode}
	length, hasBlocks := 0, false
	for _, item := range v.Seq2() {
		node := valueNode(item)
		list.Content = append(list.Content, node)
		length += len(node.Value)
		hasBlocks = hasBlocks || node.Kind != yaml.ScalarNode || node.Style == yaml.LiteralStyle
	}

	if length <= maxFlowList && !hasBlocks {
		list.Style = yaml.FlowStyle
	}
	return list
}

var (
	// zeroUnits matches the end of durations such as 1h0m0s and 5m0s.
	zeroUnits = regexp.MustCompile(`(h)0m0s$|(m)0s$`)

	// ambiguous matches text that some YAML readers take for a boolean, a number or a merge key, and that the encoder may leave unquoted.
	ambiguous = regexp.MustCompile(`(?i)^(y|yes|n|no|on|off|<<|[\d:._+-]+)$`)
)

// textNode returns a string, with quotes where they are needed.
func textNode(text string) *yaml.Node {
	node := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text}
	isInvisible := func(r rune) bool { return r != '\n' && !unicode.IsPrint(r) }
	hasOuterSpace := strings.TrimSpace(text) != strings.TrimSuffix(text, "\n")

	switch {
	case ambiguous.MatchString(text), hasOuterSpace, text == "\n", strings.ContainsFunc(text, isInvisible):
		node.Style = yaml.DoubleQuotedStyle
	case strings.Contains(text, "\n"):
		node.Style = yaml.LiteralStyle
	}
	return node
}

func plainNode(text string) *yaml.Node { return &yaml.Node{Kind: yaml.ScalarNode, Value: text} }

// exactSize returns an amount of memory in the largest unit that needs no rounding.
func exactSize(size api.Bytes) string {
	n, unit := int64(size), ""
	for _, larger := range []string{"KiB", "MiB", "GiB"} {
		if n <= 0 || n%1024 != 0 {
			break
		}
		n /= 1024
		unit = larger
	}
	return strconv.FormatInt(n, 10) + unit
}
