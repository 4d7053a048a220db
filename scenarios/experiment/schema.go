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
	ofJob := "^" + TasksOf + jobName
	measure := object{"anyOf": []any{object{"enum": measureNames()}, object{"type": "string", "pattern": ofJob + "$"}}}
	b, err := json.MarshalIndent(object{
		"$schema": "https://json-schema.org/draft/2020-12/schema", "title": "An experiment for orch scenario run",
		"type": "object", "additionalProperties": false, "required": []string{"question", "steps"},
		"properties": object{
			"question": object{"type": "string", "description": "the question that the experiment answers"},
			"nodes":    about(oneOrMore(upTo(maxNodes)), "size of the cluster, 3 by default; with several values, all of them are tried"),
			"nat":      object{"type": "boolean", "description": "puts nodes behind NAT, as orch lab up --nat does; needs Linux and root"},
			"profile": about(oneOrMore(object{"enum": profiles}),
				"failure detection timing: fast (the default), or lan, the timing of real nodes"),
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

// schema returns the ways to write a step.
func (k Kind) schema() []any {
	keys, needed := object{}, []string{}
	for _, key := range k.Keys {
		keys[key.Name] = about(key.schema(), key.About)
		if key.Needed {
			needed = append(needed, key.Name)
		}
	}
	step := func(value object) object {
		return object{"type": "object", "additionalProperties": false,
			"required": []string{k.Name}, "properties": object{k.Name: about(value, k.About)}}
	}
	full := object{"type": "object", "additionalProperties": false, "properties": keys, "required": needed}
	if k.Name == "run" {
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
	case wordsType:
		return object{"anyOf": []any{object{"type": "string"},
			object{"type": "array", "items": object{"type": []string{"string", "number", "boolean"}}, "minItems": 1}}}
	case countType:
		return upTo(maxNodes)
	case countsType:
		return oneOrMore(upTo(maxReplicas))
	case durationType:
		return object{"type": []string{"string", "number"}, "examples": []string{"500ms", "30s", "2m"}}
	case targetType:
		return object{"type": "string", "examples": TargetExamples}
	case victimsType:
		return object{"anyOf": []any{nodeKey.schema(), oneOrMore(upTo(maxNodes))}}
	case specType:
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
