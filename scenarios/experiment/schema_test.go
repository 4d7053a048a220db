package experiment_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"go.yaml.in/yaml/v4"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/experiment"
)

// The schema takes the experiments that come with orch, and refuses what Parse refuses.
func TestSchema(t *testing.T) {
	doc, err := jsonschema.UnmarshalJSON(strings.NewReader(string(experiment.Schema())))
	testkit.Must(t, err)
	c := jsonschema.NewCompiler()
	testkit.Must(t, c.AddResource("schema.json", doc))
	schema, err := c.Compile("schema.json")
	testkit.Must(t, err)
	files := map[string]bool{
		start + "  - kill: {node: any two}\n  - wait: 5\n  - heal\n  - heal:\nexpect: {repaired.p90: < 5s}\n": true,
		start + "  - kil: n1\n":                                                false,
		start + "  - wait: {job: web, is: up}\n":                               false,
		start + "measure: [speed]\n":                                           false,
		start + "expect: {repaired.p99: < 5s}\n":                               false,
		start + "  - scale: {job: web}\n":                                      false,
		start + "  - run: {spec: {name: db, driver: process}}\n  - kill: 2\n":  true,
		start + "  - run: {replicas: 2}\n":                                     false,
		start + "  - loop: {times: 2, steps: [kill: [0, 1], wait: [0, 1s]]}\n": true,
		start + "  - loop: {times: 2, steps: [kil: 1]}\n":                      false,
		start + "nodes: [{count: 2, cpus: [1, 8]}, {labels: {zone: a}}]\n":     true,
		start + "nodes: [{cpu: 2}]\n":                                          false,
		"steps: [heal]\n":                                                      false,
	}
	for _, name := range experiment.BuiltIn() {
		text, _ := experiment.Text(name)
		files[text] = true
	}
	for text, want := range files {
		var value any
		testkit.Must(t, yaml.Unmarshal([]byte(text), &value))
		b, err := json.Marshal(value)
		testkit.Must(t, err)
		value, _ = jsonschema.UnmarshalJSON(strings.NewReader(string(b)))
		_, parsed := experiment.Parse("f", text)
		if got := schema.Validate(value); (got == nil) != want || (parsed == nil) != want {
			t.Errorf("the schema says %v and Parse says %v of\n%s", got, parsed, text)
		}
	}
}
