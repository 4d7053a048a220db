package rest_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/jobfile"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
)

const jobFieldsPage = "../../.github/docs/job-fields.md"

const jobFieldsExample = `name: web
image: nginx:1.27
replicas: 2
env: {TZ: Europe/Berlin}
resources: {cpus: 0.25, memory: 128MiB}
`

const jobFieldsIntro = `# Job fields

<!-- Generated from the OpenAPI schema by make docs. To change a description, edit the field's comment in package api. -->

A job has the same fields in YAML and JSON, in a [job file](jobs.md) and [in the API](api.md#submit). Most jobs need only a few:

` + "```yaml\n" + jobFieldsExample + "```" + `

Unknown fields are rejected.

- A *duration* is a string such as "90s", "1h30m" or "1d". A plain number means seconds.
- A *size* is a number of bytes, or a string such as "64MiB".
`

// TestJobFieldsPage checks that the reference of a job's fields matches the OpenAPI schema.
func TestJobFieldsPage(t *testing.T) {
	components, err := json.Marshal(describe(t)["components"])
	testkit.Must(t, err)
	reference := fieldReference{sections: []string{"JobSpec"}}
	testkit.Must(t, json.Unmarshal(components, &reference))

	// Each section appends the objects that it links to.
	got := jobFieldsIntro
	for i := 0; i < len(reference.sections); i++ {
		got += reference.section(t, reference.sections[i])
	}

	if want := testkit.Golden(t, jobFieldsPage, got); got != want {
		t.Error("job-fields.md does not match the OpenAPI schema. To generate it: make docs")
	}
}

func TestJobFieldsExampleIsValid(t *testing.T) {
	file, err := jobfile.Parse([]byte(jobFieldsExample))
	testkit.Must(t, err)

	var job api.Job
	decoder := json.NewDecoder(bytes.NewReader(file.JSON))
	decoder.DisallowUnknownFields()
	testkit.Must(t, decoder.Decode(&job))
	equal(t, "memory", int64(job.Resources.Memory), int64(128<<20))
}

// fieldSchema holds the parts of an OpenAPI schema that the reference shows.
type fieldSchema struct {
	Ref                  string `json:"$ref"`
	AllOf                []fieldSchema
	Type                 string
	Description          string
	Enum                 []string
	Default              json.RawMessage
	Example              json.RawMessage
	Items                *fieldSchema
	Properties           map[string]fieldSchema
	Required             []string
	AdditionalProperties json.RawMessage // false, or the schema of a map's values
}

// target returns the name of the schema that s refers to, or "".
func (s fieldSchema) target() string {
	if len(s.AllOf) > 0 {
		return s.AllOf[0].target()
	}
	_, name := path.Split(s.Ref)
	return name
}

// fieldReference renders schemas as Markdown.
type fieldReference struct {
	Schemas  map[string]fieldSchema
	sections []string // the names of the object schemas, in the order of their first mention
}

// markdownText escapes the characters that would end a table cell or start markup.
var markdownText = strings.NewReplacer("|", `\|`, "*", `\*`, "<", `\<`, "$", `\$`)

// section returns the heading and the table of fields for the named object schema.
func (r *fieldReference) section(t *testing.T, name string) string {
	schema := r.Schemas[name]

	var text strings.Builder
	fmt.Fprintf(&text, "\n## %s\n\n%s\n\n", strings.TrimSuffix(name, "Spec"), markdownText.Replace(r.jsonNames(name, schema.Description)))
	text.WriteString("| Field | Type | Description |\n|---|---|---|\n")

	var readOnly []string
	for _, key := range slices.Sorted(maps.Keys(schema.Properties)) {
		if name == "JobSpec" && rest.ReadOnly(key) {
			readOnly = append(readOnly, "`"+key+"`")
			continue
		}

		// A field without a comment gets the first sentence about its type.
		field := schema.Properties[key]
		aboutType, _, _ := strings.Cut(r.Schemas[field.target()].Description, ". ")
		about := cmp.Or(field.Description, aboutType)
		if about == "" {
			t.Fatalf("%s.%s has no description: add a comment to the field", name, key)
		}

		// A Go comment starts with the name of its field or type.
		subject := commentSubject.FindStringSubmatch(about)
		if subject != nil && (isGoName(subject[1], key) || subject[1] == field.target()) {
			about = "`" + key + "`" + strings.TrimPrefix(about, subject[1])
		}
		about = strings.ToUpper(about[:1]) + strings.TrimSuffix(about[1:], ".") + "."
		about = markdownText.Replace(r.jsonNames(name, about))

		if slices.Contains(schema.Required, key) {
			about += " **Required.**"
		}
		if value := string(field.Default); !slices.Contains([]string{"", "[]", "{}"}, value) {
			about += " Default: `" + value + "`."
		}
		fmt.Fprintf(&text, "| `%s` | %s | %s |\n", key, r.typeOf(t, field), about)
	}

	if len(readOnly) > 0 {
		fmt.Fprintf(&text, "\nThe cluster sets these fields, and ignores them in a request: %s.\n", strings.Join(readOnly, ", "))
	}
	return text.String()
}

var (
	// commentSubject matches a first word that a verb follows, as in "Labels are" but not in "Labels for".
	commentSubject = regexp.MustCompile(`^(\w+) (?:\w+s|are) `)

	// fieldMention matches Job.Field, or a capitalized word inside a sentence. Acronyms such as TLS usually do not mean the field.
	fieldMention = regexp.MustCompile(`(Job\.|\b |, )((?:Job\.)?[A-Z][a-z]\w*)`)
)

// isGoName reports whether word is the Go name of the field with the given JSON key.
func isGoName(word, key string) bool {
	return strings.EqualFold(word, strings.ReplaceAll(key, "_", ""))
}

// jsonNames replaces the Go names of fields with their JSON keys, in a text about the named schema.
func (r *fieldReference) jsonNames(name, text string) string {
	return fieldMention.ReplaceAllStringFunc(text, func(mention string) string {
		qualified := strings.TrimLeft(mention, ", ")
		word, isOfJob := strings.CutPrefix(qualified, "Job.")
		schema := r.Schemas[name]
		if isOfJob {
			schema = r.Schemas["JobSpec"]
		}

		for key := range schema.Properties {
			if isGoName(word, key) {
				return strings.TrimSuffix(mention, qualified) + "`" + key + "`"
			}
		}
		return mention
	})
}

// typeOf describes the type of a field. An object becomes a link, and is added to the sections.
func (r *fieldReference) typeOf(t *testing.T, field fieldSchema) string {
	target := field.target()
	switch {
	case r.Schemas[target].Properties != nil:
		if !slices.Contains(r.sections, target) {
			r.sections = append(r.sections, target)
		}
		title := strings.TrimSuffix(target, "Spec")
		return fmt.Sprintf("[%s](#%s)", title, strings.ToLower(title))
	case target != "":
		return r.typeOf(t, r.Schemas[target])
	case field.Enum != nil:
		return "one of `" + strings.Join(field.Enum, "`, `") + "`"
	case field.Items != nil:
		return "list of " + r.typeOf(t, *field.Items)
	case field.AdditionalProperties != nil:
		var values fieldSchema
		testkit.Must(t, json.Unmarshal(field.AdditionalProperties, &values))
		return "map of " + r.typeOf(t, values)
	}

	// The schema marks durations and sizes only by their examples. See [schemas.of].
	byExample := map[string]string{`"1m30s"`: "duration", "67108864": "size"}
	return cmp.Or(byExample[string(field.Example)], field.Type)
}
