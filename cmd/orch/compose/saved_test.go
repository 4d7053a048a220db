package compose_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

// asPowerShell returns text as PowerShell saves it.
func asPowerShell(text string) string {
	wide := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(strings.ReplaceAll(text, "\n", "\r\n"))) {
		wide = append(wide, byte(unit), byte(unit>>8))
	}
	return string(wide)
}

// project makes a directory with files, given as name and content in turn.
func project(t *testing.T, files ...string) string {
	t.Helper()
	dir := write(t, files[0], files[1])
	for i := 2; i < len(files); i += 2 {
		put(t, filepath.Join(dir, files[i]), files[i+1], 0o600)
	}
	return dir
}

const passesOn = "services:\n  web: {image: x, environment: {A: '${A-}', B: '${B-}'}}\n"

// usesOfVariables has, for each way to use a file of variables, its name and the other files of a project.
var usesOfVariables = map[string][]string{
	".env":      {"compose.yaml", passesOn},
	"web.env":   {"compose.yaml", "services:\n  web: {image: x, environment: [], env_file: web.env}\n"},
	"sub/.env":  {"compose.yaml", "include: [sub/compose.yaml]\n", "sub/compose.yaml", passesOn},
	"given.env": {"compose.yaml", "include: [{path: other.yaml, env_file: '${NAME:-given}.env'}]\n", "other.yaml", passesOn},
	"sub/deep/.env": {"compose.yaml", "include: [sub/compose.yaml]\n", "sub/compose.yaml", "include: [{path: ['${NEXT}/c.yaml']}]\n",
		"sub/.env", "NEXT=deep\n", "sub/deep/c.yaml", passesOn},
}

func TestVariablesAsSaved(t *testing.T) {
	for what, tt := range map[string]struct {
		content, a    string
		needsDecoding bool // which the files of an include do not get
	}{
		"CRLF and a mark":         {"\ufeffA=geheim\r\nB=2\r\n", "geheim", false},
		"Latin-1 in comments":     {"# gr\xfcn\nA=1 # gr\xfcn\nB='2' # gr\xfcn\n", "1", false},
		"a mark and Latin-1":      {"\ufeff# gr\xfcn\nA=grün\nB=2\n", "grün", false},
		"a replacement character": {"A=gr\ufffdn\nB=2\n", "gr\ufffdn", false},
		"CR":                      {"A=geheim\rB=2\r", "geheim", true},
		"CR after a comment":      {"# keys\rA=geheim\rB=2\r", "geheim", true},
		"CR after quotes":         {"A='1'\rB='2'\r", "1", false},
	} {
		for name, files := range usesOfVariables {
			t.Run(what+" in "+name, func(t *testing.T) {
				p, err := load(t, project(t, append([]string{name, tt.content}, files...)...), compose.Source{})
				if tt.needsDecoding && strings.HasPrefix(files[1], "include") {
					if want := name + ": save the file as UTF-8, with LF or CRLF line endings"; fmt.Sprint(err) != want {
						t.Errorf("got %v, want %s", err, want)
					}
					return
				}

				testkit.Must(t, err)
				got, want := compose.Make(p).Services[0].Job.Env, map[string]string{"A": tt.a, "B": "2"}
				if !maps.Equal(got, want) || len(p.Warnings) > 0 {
					t.Errorf("got %q and the warnings %q, want %q", got, p.Warnings, want)
				}
			})
		}
	}
}

func TestVariablesInUTF16(t *testing.T) {
	content := asPowerShell("# keys\nA=Grüße\nB=2\n")
	for name, files := range map[string][]string{
		".env":    usesOfVariables[".env"],
		"web.env": usesOfVariables["web.env"],
		"raw.env": {"compose.yaml", "services:\n  web: {image: x, env_file: [{path: raw.env, format: raw}]}\n"},
		"job.env": {"compose.yaml",
			"jobs:\n  tidy: {image: x, env_file: job.env, triggers: {schedule: [{cron: '@daily'}, {cron: '@hourly'}]}}\n"},
	} {
		t.Run(name, func(t *testing.T) {
			p := read(t, project(t, append([]string{name, content}, files...)...), compose.Source{})
			got, want := compose.Make(p).Services[0].Job.Env, map[string]string{"A": "Grüße", "B": "2"}
			if !maps.Equal(got, want) || len(p.Warnings) > 0 {
				t.Errorf("got %q and the warnings %q, want %q", got, p.Warnings, want)
			}
		})
	}
	for name, files := range map[string][]string{
		"sub/.env": usesOfVariables["sub/.env"],
		"labels":   {"compose.yaml", "services:\n  web: {image: x, label_file: [labels]}\n"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := load(t, project(t, append([]string{name, content}, files...)...), compose.Source{})
			if want := name + ": save the file as UTF-8"; !strings.HasPrefix(fmt.Sprint(err), want) {
				t.Errorf("got %v, want %s", err, want)
			}
		})
	}
}

// TestLaterVariablesWin has a file that changes a variable of an earlier one, and uses it.
func TestLaterVariablesWin(t *testing.T) {
	dir := project(t, "compose.yaml", "services:\n  web: {image: x, env_file: [a.env, b.env]}\n",
		"a.env", "A=1\nC=3\n", "b.env", "A=2\nB=$A$C\n")
	if got := compose.Make(read(t, dir, compose.Source{})).Services[0].Job.Env["B"]; got != "23" {
		t.Errorf("got B=%s, want 23", got)
	}
}

func TestErrorsInVariablesHideValues(t *testing.T) {
	for what, tt := range map[string]struct{ content, want string }{
		"an open quote":        {"A=1\nB=\"geheim\nC=3\n", ":2: the value has no closing quote"},
		"no name":              {"# keys\nA=1\ngeheim!\n", ":3: expected NAME=VALUE"},
		"a fence":              {"```env\nA=geheim\n```\n", ":1: expected NAME=VALUE"},
		"a $":                  {"A=1\nB=geheim${\n", ":2: escape a literal $"},
		"appended UTF-16":      {"A=1\n" + asPowerShell("B=geheim\n")[2:], ": line 2 contains a NUL byte"},
		"Latin-1":              {"# gr\xfcn\nA=1\nB=geheim\xfc\n", `: the variable "B" is not valid UTF-8`},
		"Latin-1 in two rows":  {"A='geheim\ngr\xfcn'\n", `: the variable "A" is not valid UTF-8`},
		"Latin-1 in a default": {"A=${UNSET:-geheim\xfc}\n", `: the variable "A" is not valid UTF-8`},
		"Latin-1 in a name":    {"A=1\nGR\xdcN=geheim\n", ": line 2 is not valid UTF-8"},
		"cut UTF-16":           {asPowerShell("A=geheim!")[:19], `: the variable "A" is not valid UTF-8`},
		"a fault in UTF-16":    {asPowerShell("A=1\nB='geheim\n"), ":2: the value has no closing quote"},
	} {
		for name, files := range usesOfVariables {
			t.Run(what+" in "+name, func(t *testing.T) {
				_, err := load(t, project(t, append([]string{name, tt.content}, files...)...), compose.Source{})
				if got := fmt.Sprint(err); !strings.HasPrefix(got, name+tt.want) || strings.Contains(got, "geheim") {
					t.Errorf("got %s, want %s%s", got, name, tt.want)
				}
			})
		}
	}
}

func TestGarbledVariableOfDotEnvIsRefusedOnlyIfUsed(t *testing.T) {
	const web = "services:\n  web: {image: x, %s}\n"
	for content, want := range map[string]bool{
		fmt.Sprintf(web, "user: $A"):                                          false,
		fmt.Sprintf(web, "user: $SHELLS, environment: [SHELLS]"):              false,
		fmt.Sprintf(web, "user: $Z"):                                          true,
		fmt.Sprintf(web, "environment: [Z]"):                                  true,
		fmt.Sprintf(web, "build: {args: {Z: }}"):                              true,
		fmt.Sprintf(web, "env_file: bare.env"):                                true,
		fmt.Sprintf(web, "label_file: refers.env"):                            true,
		fmt.Sprintf(web, "secrets: [s]") + "secrets: {s: {environment: Z}}\n": true,
		fmt.Sprintf(web, "extends: {file: bare.yaml, service: web}"):          true,
		"include: [bare.yaml]\n":                                              true,
		"include: [refers.yaml]\n":                                            true,
	} {
		dir := project(t, "compose.yaml", content, ".env", "A=1\nZ=caf\xe9\nSHELLS=caf\xe9\n",
			"bare.env", "Z\n", "refers.env", "B=$Z\n",
			"bare.yaml", fmt.Sprintf(web, "environment: [Z]"), "refers.yaml", fmt.Sprintf(web, "user: $Z"))
		_, err := load(t, dir, compose.Source{Environ: []string{"SHELLS=cafe"}})
		if got := strings.Contains(fmt.Sprint(err), "is not valid UTF-8"); got != want || err != nil && !want {
			t.Errorf("%s: got the error %v, want a refusal: %t", content, err, want)
		}
	}
}

func TestVariablesHaveALimit(t *testing.T) {
	for name, files := range usesOfVariables {
		t.Run(name, func(t *testing.T) {
			dir := project(t, append([]string{name, ""}, files...)...)
			testkit.Must(t, os.Truncate(filepath.Join(dir, name), 1<<30))
			_, err := load(t, dir, compose.Source{})
			if want := name + " is larger than the limit of 16 MiB"; fmt.Sprint(err) != want {
				t.Errorf("got %v, want %s", err, want)
			}
		})
	}
}

func TestValuesThatYAMLRespells(t *testing.T) {
	const content = `x-common: &common
  V: 1.10
services:
  web:
    image: x
    cpus: 0.50
    extends: {file: base.yaml, service: base}
    environment:
      <<: *common
      PIN: 0123
      PHONE: +49123
      KEY: 12e3
      DEBUG: True
      SINCE: 2024-01-31
      PASSWORD: !geheim
      QUOTED: "1.10"
      PORT: 8080
      FINE: true
    labels: {release: 3.20}
  worker: {image: x, environment: *common}
  tools: {image: x, profiles: [tools], environment: {UNUSED: 1.10}}
`
	dir := project(t, "compose.yaml", content, "base.yaml", "services:\n  base:\n    build: {args: {PYTHON: 3.10}}\n", "Dockerfile", "")
	p := read(t, dir, compose.Source{})
	want := map[string]string{"V": "1.1", "PIN": "83", "PHONE": "49123", "KEY": "12000", "DEBUG": "true", "PASSWORD": "",
		"SINCE": "2024-01-31 00:00:00 +0000 UTC", "QUOTED": "1.10", "PORT": "8080", "FINE": "true"}
	if got := compose.Make(p).Services[0].Job.Env; !maps.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	var places []string
	for _, w := range p.Warnings {
		place, rest, _ := strings.Cut(w, " is altered")
		places = append(places, strings.Replace(place, "the value of ", "", 1))
		if strings.Contains(rest, "123") || strings.Contains(rest, "83") || strings.Contains(rest, "geheim") {
			t.Errorf("the warning %q has a value", w)
		}
	}
	const wantPlaces = "compose.yaml:2: V, compose.yaml:10: PIN, compose.yaml:11: PHONE, compose.yaml:12: KEY, compose.yaml:13: DEBUG, " +
		"compose.yaml:14: SINCE, compose.yaml:15: PASSWORD, compose.yaml:19: release, base.yaml:3: PYTHON"
	if got := strings.Join(places, ", "); got != wantPlaces {
		t.Errorf("got warnings of %s\nwant %s", got, wantPlaces)
	}
}

func TestSlipsAreNamed(t *testing.T) {
	const web = "services:\n  web:\n    image: x\n"
	for what, tt := range map[string]struct{ content, want string }{
		"a fence":           {"```yaml\n" + web + "```\n", ":1: this line is a Markdown code fence"},
		"the last fence":    {web + "```\n", ":4: this line is a Markdown code fence"},
		"a fence of tildes": {"~~~yaml\n" + web + "~~~\n", ":1: this line is a Markdown code fence"},
		"a tab":             {web + "\tuser: x\n", ":4: YAML does not allow tabs"},
		"a Latin-1 comment": {web + "# gr\xfcn\n", ": line 4 is not valid UTF-8"},
		"colours":           {web + "    user: \x1b[0mx\n", ":4: YAML does not allow control characters"},
		"a conflict": {web + "<<<<<<< HEAD\n    user: a\n=======\n    user: b\n>>>>>>> main\n",
			":4: this line is a merge conflict marker"},
		"an @": {web + "    x-orch-schedule: @daily\n", ":4: a value that starts with"},
		"no-break spaces": {"services:\n\u00a0\u00a0web:\n\u00a0\u00a0\u00a0\u00a0image: x\n    user: x\n",
			":2: this line contains non-breaking spaces"},
		"one after a key": {web + "    user:\u00a0x\n    init: true\n", ":4: this line contains non-breaking spaces"},
	} {
		for name, files := range map[string][]string{
			"compose.yaml": nil,
			"other.yaml":   {"compose.yaml", "include: [other.yaml]\n"},
			"base.yaml":    {"compose.yaml", "services:\n  a: {extends: {file: base.yaml, service: web}}\n"},
		} {
			t.Run(what+" in "+name, func(t *testing.T) {
				_, err := load(t, project(t, append([]string{name, tt.content}, files...)...), compose.Source{})
				if !strings.HasPrefix(fmt.Sprint(err), name+tt.want) {
					t.Errorf("got %v, want %s%s", err, name, tt.want)
				}
			})
		}
	}
}

func TestNoBreakSpaceThatParses(t *testing.T) {
	_, err := load(t, write(t, "compose.yaml", "services:\n  web:\n    image:\u00a0x\n"), compose.Source{})
	if want := "compose.yaml:3: this line contains non-breaking spaces"; !strings.HasPrefix(fmt.Sprint(err), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestDidYouMean(t *testing.T) {
	const web = "services:\n  web:\n    image: x\n    "
	for content, want := range map[string]string{
		web + "enviroment: {A: b}":                                     "environment",
		web + "env: {A: b}":                                            "environment",
		web + "Ports: [80]":                                            "ports",
		web + "depends-on: []":                                         "depends_on",
		web + "replicas: 2":                                            "deploy.replicas",
		web + "healthcheck: {intervall: 1s}":                           "interval",
		web + "ports: [{target: 80, publishd: 80}]":                    "published",
		web + "pre_start: [{comand: x}]":                               "command",
		web + "x-orch-domain: a.example.org":                           "x-orch-domains",
		web + "x-ocrh-copies: 1":                                       "x-orch-copies",
		web + "x-orch-health_http: ':80/'":                             "x-orch-health-http",
		web + "orch-copies: 1":                                         "x-orch-copies",
		web + "user: x\nx-orch-node-dir: n1:/srv":                      "x-orch-node-directory",
		web + "x-casaos: {}":                                           "",
		web + "x-orch: {}":                                             "",
		web + "banana: 1":                                              "",
		web + "user: x\nvolumes: {data: {x-orch-copy: 1, extrnal: 1}}": "external",
		web + "user: x\nx-orch-domain: &d a.example.org":               "",
		"service:\n  web: {image: x}":                                  "services",
		"model: {image: x}":                                            "",
	} {
		p, err := load(t, write(t, "compose.yaml", content), compose.Source{})
		said := fmt.Sprint(err)
		if err == nil {
			said = fmt.Sprint(compose.Make(p).Findings)
		}
		_, got, _ := strings.Cut(said, "did you mean ")
		got, _, _ = strings.Cut(got, "?")
		if got != want {
			t.Errorf("%q: got %s, want the suggestion %q", content, said, want)
		}
	}
}

func TestUninterpolated(t *testing.T) {
	t.Chdir(write(t, "compose.yaml", "services:\n  web: {image: 'x:${TAG}', ports: ['${PORT}:80']}\n"))
	model, err := compose.Uninterpolated(t.Context(), compose.Source{Environ: []string{"TAG=1"}})
	if got := fmt.Sprint(model); err != nil || !strings.Contains(got, "x:${TAG}") || !strings.Contains(got, "${PORT}:80") {
		t.Errorf("got %s and the error %v, want the variables as they are written", got, err)
	}
}
