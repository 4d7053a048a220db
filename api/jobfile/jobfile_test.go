package jobfile_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/jobfile"
	"github.com/exitae337/orchestergo/api/rest"
)

func TestParse(t *testing.T) {
	for text, want := range map[string]string{
		"env: {A: no, B: 0755, C: 1.10, D: True, 01: 2026-01-02}": `{"env":{"A":"no","B":"0755","C":"1.10","D":"True","01":"2026-01-02"}}`,
		"env: &e {A: 1, B: 2}\nlabels: {<<: [*e, {B: 4}], A: 3}":  `{"env":{"A":"1","B":"2"},"labels":{"A":"3","B":"2"}}`,

		"command: [sleep, 1e3, true]":             `{"command":["sleep","1e3","true"]}`,
		"replicas: &n 010\nuser: *n":              `{"replicas":10,"user":"010"}`,
		"secrets: [{mode: 0400}, {mode: 256}]":    `{"secrets":[{"mode":256},{"mode":256}]}`,
		"limits: {cpus: .5, memory: 1g}":          `{"limits":{"cpus":0.5,"memory":"1g"}}`,
		"read_only: True\nports:\nuser: ''":       `{"read_only":true,"ports":null,"user":""}`,
		"# a job\n---\nname: web\n---\n":          `{"name":"web"}`,
		"\ufeffcommand:\r\n- |\r\n  a\r\n  b\r\n": `{"command":["a\nb\n"]}`,
		"{name: web}":      `{"name":"web"}`,
		"replicas: 2.0":    `{"replicas":2}`,
		`{ "name": web, }`: `{ "name": web, }`,
		"null":             "null",
	} {
		file, err := jobfile.Parse([]byte(text))
		if got := file.JSON; string(got) != want || err != nil {
			t.Errorf("%q: got %s, %v, want %s", text, got, err, want)
		}
	}
}

func TestErrors(t *testing.T) {
	doubling := "a0: &a0 {a: b}\n"
	for i := range 40 {
		doubling += fmt.Sprintf("a%d: &a%[1]d {<<: [*a%d, *a%[2]d]}\n", i+1, i)
	}

	for text, want := range map[string]string{
		"name: a\nimge: b":                 "line 2: imge: is not a known field; did you mean image?",
		"name: a\nname: b":                 "line 2: name: is given twice",
		"ports:\n- target: 1\n- target: x": "line 3: ports/1/target: must be an integer",
		"labels:\n  a/b:\n":                "line 2: labels/a~1b: must be a string, not null",
		"replicas: '2'":                    "line 1: replicas: must be an integer",
		"replicas: 1.5":                    "line 1: replicas: must be an integer",
		"replicas: .inf":                   "line 1: replicas: must be an integer",
		"read_only: no":                    "line 1: read_only: must be true or false",
		"env:\n  A: !pass word":            "line 2: a value that starts with ! must be quoted",
		"env:\n  A: {{.Task.Slot}}":        "line 2: expected NAME: VALUE",
		"env:\n  <<: text":                 "line 2: expected NAME: VALUE",
		"env:\r\n\tA: b":                   "line 2: YAML does not allow tabs",
		"name: a\nimage: b: c":             "line 2",
		"name: a\n---\nname: b":            "line 3: a second document",
		"- name: a":                        "line 1: expected the fields of a job",
		"services: {a: !reset null}":       "orch deploy",
		"# nothing":                        "the file is empty",
		"\t\n":                             "the file is empty",
		"env: &a {<<: *a}":                 "line 1: the value contains itself",
		doubling:                           "with its aliases expanded",
		`{"imge": "a"}`:                    "it has fields that are unknown to this version: imge: ",
	} {
		f, err := jobfile.Parse([]byte(text))
		if err == nil {
			err = f.Locate(rest.DecodeJob(f.JSON, new(api.Job)))
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}
