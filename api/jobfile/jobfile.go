// Package jobfile converts job files from YAML to the JSON of the API. Checking the fields is left to the API's decoder, so both formats
// are equally strict.
package jobfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/yamltext"
)

// maxSize limits a job with its aliases expanded. The API accepts less.
const maxSize = 2 << 20

// startOfJSON matches text that is meant as JSON, so that a typo in it is not accepted as YAML. It does not match {name: web}.
var startOfJSON = regexp.MustCompile(`^\s*(\[|\{\s*([^\sa-z]|$))`)

// A File is a job file as JSON.
type File struct {
	JSON []byte
	root *yaml.Node // nil if the file was JSON
}

// Parse converts a job in YAML to JSON. It returns JSON unchanged, even if that is malformed.
func Parse(text []byte) (File, error) {
	text = bytes.TrimPrefix(text, []byte("\ufeff"))
	if startOfJSON.Match(text) || json.Valid(text) {
		return File{JSON: text}, nil
	}

	roots, err := yamltext.Documents(text)
	if err != nil && len(bytes.TrimSpace(text)) > 0 {
		return File{}, yamltext.Explain(string(text), err)
	}
	roots = slices.DeleteFunc(roots, func(n *yaml.Node) bool { return n.Tag == "!!null" }) // as after a final ---
	if len(roots) == 0 {
		return File{}, errors.New("the file is empty")
	}
	if len(roots) > 1 {
		return File{}, fault(roots[1], "a second document starts here; use one file for each job")
	}
	return Convert(roots[0])
}

// Convert converts a job that is part of a YAML document. Its errors are of the type [yamltext.Error].
func Convert(root *yaml.Node) (File, error) {
	if root.Kind != yaml.MappingNode {
		return File{}, fault(root, "expected the fields of a job, such as {name: web, image: nginx}")
	}
	if err := yamltext.CheckAliases(root, maxSize); err != nil {
		return File{}, err
	}
	for _, e := range entries(root) {
		if e.name == "services" || e.name == "include" {
			return File{}, fault(e.key, "this is a Compose file, not a job. To deploy it: orch deploy FILE")
		}
	}

	converted, err := appendJSON(nil, entry{value: root}, reflect.TypeFor[api.Job]())
	return File{converted, root}, err
}

func fault(n *yaml.Node, text string) error { return &yamltext.Error{Line: n.Line, Text: text} }

// Locate adds line numbers to the field errors in err, which is the result of decoding or validating f.JSON.
func (f File) Locate(err error) error {
	invalid, ok := errors.AsType[*api.Error](err)
	if !ok || len(invalid.Fields) == 0 || f.root == nil {
		return err
	}

	var located []error
	for _, field := range invalid.Fields {
		located = append(located, fault(Find(f.root, field.Pointer), strings.TrimPrefix(field.Pointer, "#/")+": "+field.Detail))
	}
	return errors.Join(located...)
}

// Find returns the key of the field with a JSON pointer, or of the nearest field above it. Root must have passed [Convert].
func Find(root *yaml.Node, pointer string) *yaml.Node {
	found := entry{key: root, value: root}
	for token := range strings.SplitSeq(pointer, "/") {
		for _, e := range entries(found.value) {
			if api.PointerToken(e.name) == token {
				found = e
			}
		}
	}
	return found.key
}
