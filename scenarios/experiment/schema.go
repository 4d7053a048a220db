package experiment

import (
	"encoding/json"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// Schema returns a JSON schema of the files that [Parse] reads, for editors.
func Schema() []byte {
	var steps []any
	for _, k := range Kinds {
		steps = append(steps, k.schema()...)
	}
	conditions := object{}
	for _, m := range Measures {
		for _, figure := range Figures {
			conditions[m.Name+"."+figure] = object{"type": "string", "pattern": "^(<=|>=|<|>|=)",
				"description": m.About, "examples": []string{"< 5" + m.Unit}}
		}
	}
	group, _ := nodeGroup.keysSchema()
	ofJob := "^" + TasksOf + jobName
	measure := object{"anyOf": []any{object{"enum": measureNames()}, object{"type": "string", "pattern": ofJob + "$"}}}
	b, err := json.MarshalIndent(object{
		"$schema": "https://json-schema.org/draft/2020-12/schema", "title": "An experiment for orch scenario run",
		"type": "object", "additionalProperties": false, "required": []string{"question", "steps"},
		"properties": object{
			"question": object{"type": "string", "description": "the question that the experiment answers"},
			"nodes": about(object{"anyOf": []any{oneOrMore(upTo(maxNodes)), group, object{"type": "array", "items": group, "minItems": 1}}},
				"size of the cluster, 3 by default, or several sizes to try; or groups of nodes with their sizes and labels"),
			"nat": about(oneOrMore(object{"type": "boolean"}), "puts nodes behind NAT, as orch lab up --nat does; needs Linux and root"),
			"profile": about(oneOrMore(object{"enum": profiles}),
				"failure detection timing: fast (the default), or lan, the timing of real nodes"),
			"weights": about(oneOrMore(object{"type": "string", "examples": []string{defaultWeights, "fit=2,balance=0"}}),
				"weights of the score on all nodes, as in orch simulate --weights; quote each case"),
			"repeat": about(upTo(maxRepeat), "runs of each combination, 10 by default"),
			"steps": object{"type": "array", "minItems": 1, "items": object{"anyOf": steps},
				"description": "what is done in each run, in this order"},
			"measure": about(oneOrMore(measure), "what the results show"),
			"expect": object{"type": "object", "additionalProperties": false, "properties": conditions,
				"patternProperties": object{ofJob + `\.(` + strings.Join(Figures, "|") + ")$": object{"type": "string"}},
				"description":       "expected statistics over all runs, such as repaired.p90: < 5s; quote conditions that begin with >"},
		},
	}, "", "  ")
	if err != nil {
		panic(err) // it consists of texts and numbers
	}
	return append(b, '\n')
}

type object = map[string]any

func about(o object, text string) object {
	o["description"] = text
	return o
}

func upTo(most int) object { return object{"type": "integer", "minimum": 1, "maximum": most} }

func oneOrMore(one object) object {
	return object{"anyOf": []any{one, object{"type": "array", "items": one, "minItems": 1, "uniqueItems": true}}}
}

// keysSchema returns the schema of a mapping with the kind's keys, and that of each key.
func (k Kind) keysSchema() (full, keys object) {
	keys, needed := object{}, []string{}
	for _, key := range k.Keys {
		value := key.schema()
		if key.Type.varies() {
			value = oneOrMore(value)
		}
		keys[key.Name] = about(value, key.About)
		if key.Needed {
			needed = append(needed, key.Name)
		}
	}
	return object{"type": "object", "additionalProperties": false, "properties": keys, "required": needed}, keys
}

// schema returns the ways to write a step.
func (k Kind) schema() []any {
	step := func(value object) object {
		return object{"type": "object", "additionalProperties": false,
			"required": []string{k.Name}, "properties": object{k.Name: about(value, k.About)}}
	}
	full, keys := k.keysSchema()
	if k.Name == "run" || k.Name == "arrive" {
		full["anyOf"] = []any{object{"required": []string{"name"}}, object{"required": []string{"spec"}}}
	}
	switch {
	case len(k.Keys) == 0:
		return []any{object{"const": k.Name, "description": k.About}, step(object{"type": "null"})}
	case k.Short != "":
		return []any{step(object{"anyOf": []any{keys[k.Short], full}})}
	}
	return []any{step(full)}
}

func (k Key) schema() object {
	switch k.Type {
	case jobType:
		return object{"type": "string", "pattern": "^" + jobName + "$"}
	case wordType:
		return object{"enum": k.Words}
	case wordsType, textsType:
		return object{"anyOf": []any{object{"type": "string"},
			object{"type": "array", "items": object{"type": []string{"string", "number", "boolean"}}, "minItems": 1}}}
	case nodesType:
		return object{"type": "integer", "minimum": 0, "maximum": maxNodes}
	case countType:
		return upTo(maxReplicas)
	case stepsType:
		return object{"$ref": "#/properties/steps"}
	case frequencyType:
		return object{"type": []string{"string", "number"}, "examples": []string{"2/s", "30/m"}}
	case percentType:
		return object{"type": "string", "pattern": "%$"}
	case durationType, delayType:
		return object{"type": []string{"string", "number"}, "examples": []string{"500ms", "30s", "2m"}}
	case targetType:
		return object{"type": []string{"string", "integer"}, "minimum": 0, "examples": selectorExamples()}
	case specType, labelsType:
		return object{"type": "object"}
	case rateType:
		return upTo(maxRate)
	case cpusType:
		return object{"type": []string{"string", "number"}, "examples": []float64{0.5, 2}}
	case memoryType:
		return object{"type": []string{"string", "integer"}, "examples": []string{"256MiB", "2GiB"}}
	case priorityType:
		return object{"type": "integer", "minimum": -api.MaxPriority, "maximum": api.MaxPriority}
	case boolType:
		return object{"type": "boolean"}
	}
	return object{"type": "string"}
}
