// Package jobfile converts job files from YAML to the JSON of the API. Checking the fields is left to the API's decoder, so both formats
// are equally strict.
package jobfile

import (
	"encoding/json"
	"errors"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/text"
	"github.com/exitae337/orchestergo/api/yamltext"
)

// Limits with aliases expanded.
const (
	maxSize      = 2 << 20  // of one job; the API accepts less
	maxTotalSize = 32 << 20 // of all jobs in a file
)

// startOfJSON matches text that is meant as JSON, so that a typo in it is not accepted as YAML. It does not match {name: web}.
var startOfJSON = regexp.MustCompile(`^\s*(\[|\{\s*([^\sa-z]|$))`)

// newerDirective matches the directive of YAML 1.2, which the parser refuses. The versions differ in how they guess the type of a value,
// and in a job the field decides that.
var newerDirective = regexp.MustCompile(`(?m)^(%YAML +1\.)2\b`)

// ErrSeveralDocuments is the kind of error with which [Parse] refuses a file of several jobs.
var ErrSeveralDocuments = errors.New("several documents")

// A File is a job file as JSON.
type File struct {
	JSON []byte
	Line int        // where the job's YAML document starts; 0 if the file was JSON
	root *yaml.Node // nil if the file was JSON
}

// Parse converts a job in YAML to JSON. It only decodes the text of JSON, even if that is malformed.
func Parse(text []byte) (File, error) {
	roots, asJSON, err := documents(text)
	if err != nil || roots == nil {
		return File{JSON: asJSON}, err
	}
	if len(roots) > 1 {
		const advice = "a second document starts here, but only one job is expected. To apply several jobs: orch apply -f FILE"
		return File{}, &yamltext.Error{Line: roots[1].Line, Text: advice, Kind: ErrSeveralDocuments}
	}
	return Convert(roots[0])
}

// ParseAll is like [Parse], but accepts a job in each YAML document.
func ParseAll(text []byte) ([]File, error) {
	roots, asJSON, err := documents(text)
	if err != nil {
		return nil, err
	}
	if roots == nil {
		return []File{{JSON: asJSON}}, nil
	}

	// An alias can refer to an earlier document, so the limit of one job would not bound the whole file.
	if err := yamltext.CheckAliases(&yaml.Node{Content: roots}, maxTotalSize); err != nil {
		return nil, err
	}

	var files []File
	for _, root := range roots {
		file, err := Convert(root)
		if err != nil {
			return nil, err
		}

		holdsOnlyAnchors := string(file.JSON) == "{}" && hasAnchor(root)
		if !holdsOnlyAnchors {
			files = append(files, file)
		}
	}
	if len(files) == 0 {
		return nil, errors.New("the file has no job")
	}
	return files, nil
}

// documents returns the YAML documents of a file that are not empty. If the file is JSON, it returns that instead.
func documents(saved []byte) (roots []*yaml.Node, asJSON []byte, err error) {
	decoded, err := text.Decode(saved)
	if err != nil {
		return nil, nil, err
	}

	content := []byte(decoded)
	if startOfJSON.Match(content) || json.Valid(content) {
		return nil, content, nil
	}

	roots, err = yamltext.Documents(newerDirective.ReplaceAll(content, []byte("${1}1")))
	if err != nil && strings.TrimSpace(decoded) != "" {
		return nil, nil, yamltext.Explain(decoded, err)
	}
	roots = slices.DeleteFunc(roots, func(n *yaml.Node) bool { return n.Tag == "!!null" }) // as after a final ---
	if len(roots) == 0 {
		return nil, nil, errors.New("the file is empty")
	}
	return roots, nil, nil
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

	// As in Compose, a key such as x-common can hold anchors. Without one it would have no effect, so it stays an unknown field.
	fields := &yaml.Node{Kind: yaml.MappingNode, Tag: root.Tag, Line: root.Line}
	for pair := range slices.Chunk(root.Content, 2) {
		if !strings.HasPrefix(pair[0].Value, "x-") || !hasAnchor(pair[1]) {
			fields.Content = append(fields.Content, pair...)
		}
	}

	converted, err := appendJSON(nil, entry{value: fields}, reflect.TypeFor[api.Job]())
	return File{JSON: converted, Line: root.Line, root: root}, err
}

func hasAnchor(n *yaml.Node) bool { return n.Anchor != "" || slices.ContainsFunc(n.Content, hasAnchor) }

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

// WithLines is like [File.Locate], but keeps the code and the fields of err, for a response of the API.
func (f File) WithLines(err error) error {
	invalid, ok := errors.AsType[*api.Error](err)
	if !ok || f.root == nil {
		return err
	}

	located := *invalid
	located.Fields = slices.Clone(invalid.Fields)
	for i, field := range located.Fields {
		located.Fields[i].Detail = fault(Find(f.root, field.Pointer), field.Detail).Error()
	}
	return &located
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
