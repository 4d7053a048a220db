package jobfile_test

import (
	"errors"
	"fmt"
	"slices"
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
		"secrets: [{mode: 0400}, {mode: 0o400}]":  `{"secrets":[{"mode":256},{"mode":256}]}`,
		"---\n{\"secrets\": [{\"mode\": 256}]}":   `{"secrets":[{"mode":256}]}`,
		"env: {mode: 444}":                        `{"env":{"mode":"444"}}`,
		"limits: {cpus: .5, memory: 1g}":          `{"limits":{"cpus":0.5,"memory":"1g"}}`,
		"read_only: True\nports:\nuser: ''":       `{"read_only":true,"ports":null,"user":""}`,
		"# a job\n---\nname: web\n---\n":          `{"name":"web"}`,
		"\ufeffcommand:\r\n- |\r\n  a\r\n  b\r\n": `{"command":["a\nb\n"]}`,
		"%YAML 1.2\n---\nname: web":               `{"name":"web"}`,
		"x-common: &c {user: a}\n<<: *c":          `{"user":"a"}`,
		"x-all: {env: &e {A: b}}\nenv: *e":        `{"env":{"A":"b"}}`,
		"env: {'\u00a0A': b}":                     "{\"env\":{\"\u00a0A\":\"b\"}}",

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
		"name: a\nimge: b":                  "line 2: imge: is not a known field; did you mean image?",
		"secrets:\n- mode: 444":             "line 2: mode: write file permissions in octal",
		"secrets:\n- mode: 0448":            "line 2: mode: write file permissions in octal",
		"count: 2":                          "did you mean replicas?",
		"environment: {A: b}":               "did you mean env?",
		"x-orch-copies: 1":                  "line 1: x-orch-copies: is not a known field",
		"restart: always":                   `{"policy": "always"}`,
		"restart: no":                       `{"policy": "no"}`,
		"env:\n    A: b\n  B: c\n":          "line 3: this line does not fit",
		"ports:\n  - target: 1\n   mode: a": "line 3: this line does not fit",
		" name: a\nimage: b":                "line 2: this line does not fit",
		"%YAML 2.0\n---\nname: a":           "line 1: found incompatible",
		"env:\n\u00a0\u00a0A: b":            "line 2: this line is indented with non-breaking spaces",
		"env:\n  \u00a0A: b":                "line 2: this line is indented with non-breaking spaces",
		"name: a\nname: b":                  "line 2: name: is given twice",
		"ports:\n- target: 1\n- target: x":  "line 3: ports/1/target: must be an integer",
		"labels:\n  a/b:\n":                 "line 2: labels/a~1b: must be a string, not null",
		"replicas: '2'":                     "line 1: replicas: must be an integer",
		"replicas: 1.5":                     "line 1: replicas: must be an integer",
		"replicas: .inf":                    "line 1: replicas: must be an integer",
		"read_only: no":                     "line 1: read_only: must be true or false",
		"env:\n  A: !pass word":             "line 2: a value that starts with ! must be quoted",
		"env:\n  A: {{.Task.Slot}}":         "line 2: expected NAME: VALUE",
		"env:\n  <<: text":                  "line 2: expected NAME: VALUE",
		"env:\r\n\tA: b":                    "line 2: YAML does not allow tabs",
		"name: a\nimage: b: c":              "line 2",
		"name: a\n---\nname: b":             "line 3: a second document",
		"- name: a":                         "line 1: expected the fields of a job",
		"services: {a: !reset null}":        "orch deploy",
		"# nothing":                         "the file is empty",
		"\t\n":                              "the file is empty",
		"env: &a {<<: *a}":                  "line 1: the value contains itself",
		doubling:                            "with its aliases expanded",
		`{"imge": "a"}`:                     "it has fields that are unknown to this version: imge: ",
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

func TestVolumeWithoutType(t *testing.T) {
	for source, want := range map[string]bool{"data": true, "data-{{.Task.Slot}}": true, "./data": false} {
		job := api.NewJob()
		job.Name, job.Image = "web", "nginx"
		job.Volumes = []api.Volume{{Source: source, Target: "/data"}}

		err := job.Validate()
		if err == nil || strings.Contains(err.Error(), `set type to "volume"`) != want {
			t.Errorf("%s: got %v, want an error, which names the type: %t", source, err, want)
		}
	}
}

func TestParseAll(t *testing.T) {
	const text = "---\nname: a\nenv: &e {A: b}\n---\n# none\n---\nname: b\nenv: *e\n---\n"
	files, err := jobfile.ParseAll([]byte(text))
	if err != nil {
		t.Fatal(err)
	}

	var got []string
	for _, file := range files {
		got = append(got, fmt.Sprintf("%d %s", file.Line, file.JSON))
	}
	if want := []string{`2 {"name":"a","env":{"A":"b"}}`, `7 {"name":"b","env":{"A":"b"}}`}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if files, err := jobfile.ParseAll([]byte("x-env: &e {A: b}\n---\nenv: *e")); err != nil || len(files) != 1 {
		t.Errorf("after a document of anchors: got %d jobs and %v, want 1", len(files), err)
	}
	if _, err := jobfile.Parse([]byte(text)); !errors.Is(err, jobfile.ErrSeveralDocuments) {
		t.Errorf("got %v from Parse, want ErrSeveralDocuments", err)
	}
}

func TestLiteralVariables(t *testing.T) {
	for text, want := range map[string]string{
		"env: {PW: 'a${DB_PASSWORD}b', B: c}":                    "env/PW",
		"image: 'app:${TAG:-1}'\nvolumes: [{source: '${D}'}]":    "image volumes/0/source",
		`{"env": {"command": "${A}"}}`:                           "env/command",
		"command: [/bin/sh, -ec, 'echo ${A}']":                   "",
		"command: ['echo ${A}']\nentrypoint: [bash, -c]":         "",
		"healthcheck: {test: [CMD-SHELL, 'test ${A}']}":          "",
		"pre_stop: [{command: [sh, -c, '${A}']}]":                "",
		"command: [-c, 'echo ${A}']":                             "",
		"command: [postgres, -c, 'port=${A}']":                   "command/2",
		"command: [sh, run.sh, '${A}']":                          "command/2",
		"command: [redis-server, --requirepass, '${PW}']":        "command/2",
		"env: {HASH: $2y$10$abc, A: $B, LOG: '${sys:user.dir}'}": "",
	} {
		file, err := jobfile.Parse([]byte(text))
		if err != nil {
			t.Fatal(err)
		}

		var subjects []string
		for _, warning := range file.LiteralVariables() {
			subjects = append(subjects, warning.Subject)
		}
		if got := strings.Join(subjects, " "); got != want {
			t.Errorf("%q: got warnings for %q, want %q", text, got, want)
		}
	}
}
