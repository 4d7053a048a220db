package compose_test

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"unicode/utf16"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

// TestMain sets the usual umask, since orch deploy treats a directory differently if others cannot read it.
func TestMain(m *testing.M) {
	syscall.Umask(0o022)
	m.Run()
}

// write makes a directory with one file.
func write(t *testing.T, name, content string) (dir string) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "shop")
	put(t, filepath.Join(dir, name), content, 0o600)
	return dir
}

// put writes a file with that mode, and makes the directories above it.
func put(t *testing.T, name, content string, mode os.FileMode) {
	t.Helper()
	testkit.Must(t, errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(content), mode), os.Chmod(name, mode)))
}

// TestFilesAsPeopleSaveThem reads the same file in the forms that editors give it.
func TestFilesAsPeopleSaveThem(t *testing.T) {
	const plain = "version: '3'\nservices:\n  web:\n    image: nginx:1\n    ports: [\"80\"]\n"
	windows := strings.ReplaceAll(plain, "\n", "\r\n")
	wide := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(windows)) {
		wide = append(wide, byte(unit), byte(unit>>8))
	}
	for what, f := range map[string]struct{ name, content string }{
		"plain":                  {"compose.yaml", plain},
		"an old name":            {"docker-compose.yml", plain},
		"from Windows":           {"compose.yml", windows},
		"with a mark at the top": {"compose.yml", "\ufeff" + windows},
		"UTF-16":                 {"docker-compose.yaml", string(wide)},
	} {
		t.Run(what, func(t *testing.T) {
			p := read(t, write(t, f.name, f.content), compose.Source{})
			plan := compose.Make(p)
			if len(plan.Services) != 1 || plan.Services[0].Job.Name != "shop-web" || plan.Services[0].Job.Ports[0].Target != 80 {
				t.Errorf("got %+v", plan)
			}
			if len(p.Warnings)+len(plan.Findings) > 0 {
				t.Errorf("got the warnings %q %v, want none", p.Warnings, plan.Findings)
			}
		})
	}
}

// TestVolumesOfOthers reads a file in which a service holds the volumes of the others.
func TestVolumesOfOthers(t *testing.T) {
	const content = `services:
  data: {image: x, volumes: [/var/lib/mysql, "pages:/www"]}
  php: {image: x, volumes_from: [data], volumes: ["logs:/var/log"]}
  web: {image: x, volumes_from: ["php:ro"], volumes: ["cache:/www"]}
volumes: {pages: , logs: , cache: }
`
	project := read(t, write(t, "compose.yaml", content), compose.Source{})
	plan := compose.Make(project)
	project.NameAnonymous(&plan, compose.Stored{}, "")
	for i, want := range []string{
		"data: shop_data_var_lib_mysql:/var/lib/mysql shop_pages:/www",
		"php: shop_logs:/var/log shop_pages:/www shop_data_var_lib_mysql:/var/lib/mysql",
		"web: shop_cache:/www shop_logs:/var/log:ro shop_data_var_lib_mysql:/var/lib/mysql:ro",
	} {
		got := plan.Services[i].Name + ":"
		for _, v := range plan.Services[i].Job.Volumes {
			got += " " + v.Source + ":" + v.Target
			if v.ReadOnly {
				got += ":ro"
			}
		}
		if got != want || len(plan.Refused()) > 0 {
			t.Errorf("got %s %v\nwant %s", got, plan.Refused(), want)
		}
	}
}

// TestRawVariables reads the same lines as Compose does, and as docker run does.
func TestRawVariables(t *testing.T) {
	dir := write(t, "compose.yaml", "services:\n  a: {image: x, env_file: [{path: a.env}]}\n  b: {image: x, env_file: [{path: a.env, format: raw}]}\n")
	testkit.Write(t, filepath.Join(dir, "a.env"), "# two\nPRICE='5 $$'\n\nUNSET\nHERE\n")
	p := read(t, dir, compose.Source{Environ: []string{"HERE=yes"}})
	for i, want := range []map[string]string{{"PRICE": "5 $$", "HERE": "yes"}, {"PRICE": "'5 $$'", "HERE": "yes"}} {
		if s := compose.Make(p).Services[i]; !maps.Equal(s.Job.Env, want) {
			t.Errorf("%s: got %q, want %q", s.Name, s.Job.Env, want)
		}
	}
}

// TestErrorsSayWhere checks the errors for files that cannot be read.
func TestErrorsSayWhere(t *testing.T) {
	for what, tt := range map[string]struct{ content, want string }{
		"a tab": {"services:\n  web:\n\timage: x\n",
			"compose.yaml:3: YAML does not allow tabs for indentation; use spaces"},
		"a misspelt key": {"services:\n  web:\n    image: x\n    comand: y\n",
			"compose.yaml:4: services.web.comand: unknown key"},
		"one further down": {"services:\n  web:\n    image: x\n    deploy:\n      replica: 2\n",
			"compose.yaml:5: services.web.deploy.replica: unknown key"},
		"no services": {"web:\n  image: x\n",
			"compose.yaml:1: web: unknown key at the top level; services belong under services:"},
		"a value of a kind": {"services:\n  web:\n    image: x\n    ports: 80\n", "compose.yaml:4: services.web.ports: must be a list"},
		"a circle": {"services:\n  a: {image: x, depends_on: [b]}\n  b: {image: x, depends_on: [a]}\n",
			"dependency cycle detected: a -> b -> a"},
		"a missing value": {"services:\n  web:\n    image: ${IMAGE:?name one}\n", "name one"},
		"a word as a limit": {"services:\n  web:\n    image: x\n    cpus: many\n",
			`compose.yaml:4: services.web.cpus: "many" is not a number`},
		"true as text": {"services:\n  web:\n    image: x\n    command: true\n",
			"compose.yaml:4: services.web.command: must be a list or a string; quote values such as true or 5"},
		"a lone $": {"services:\n  web:\n    image: x\n    command: echo ${A\n",
			"compose.yaml:4: services.web.command: a literal $ must be escaped as $$"},
		"a port": {"services:\n  web:\n    image: x\n    ports:\n      - 80:80\n      - http:80\n",
			"invalid hostPort: http"},
		"an unset variable": {"services:\n  web:\n    image: x\n    volumes:\n      - ${DATA}:/data\n",
			"invalid spec: :/data: empty section between colons (DATA is not set)"},
		"no such volume": {"services:\n  web:\n    image: x\n    volumes: [data:/data]\n",
			"compose.yaml:2: services.web: refers to undefined volume data"},
		"a copy of none": {"services:\n  web:\n    image: x\n    volumes: ['data@copy:/data:ro']\n",
			"compose.yaml:2: services.web: refers to undefined volume data"},
		"a copy in a disabled service": {"services:\n  a: {image: x, profiles: [debug], volumes: ['data@copy:/data:ro']}\n" +
			"  b: {image: x, volumes: ['none:/a']}\nvolumes: {data: {}}\n", "compose.yaml:3: services.b: refers to undefined volume none"},
		"a fault beside it": {"services:\n  a: {image: x, volumes: ['data@copy:/data:ro']}\n  b: {image: x, networks: [back]}\nvolumes: {data: {}}\n", "compose.yaml:3: services.b: refers to undefined network back"},
		"another profile": {"services:\n  a: {image: x, depends_on: [b]}\n  b: {image: x, profiles: [debug]}\n",
			"compose.yaml:2: services.a: depends on b, which requires --profile debug"},
		"a name for three": {"services:\n  web:\n    image: x\n    scale: 3\n    container_name: shop\n",
			"compose.yaml:2: services.web: can't set container_name and scale"},
		"no project name": {"name: ${SHOP}\nservices:\n  web:\n    image: x\n",
			"add name: shop at the top of the file, or use -p shop"},
		"a health check": {"services:\n  a: {image: x}\n  b: {image: x, healthcheck: {test: [curl, localhost]}}\n",
			`healthcheck.test must start either by "CMD"`},
	} {
		t.Run(what, func(t *testing.T) {
			_, err := load(t, write(t, "compose.yaml", tt.content), compose.Source{})
			if err == nil || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("got %v\nwant %s", err, tt.want)
			}
		})
	}
}

// TestMissingEnv has projects with an example of the file that sets their variables.
func TestMissingEnv(t *testing.T) {
	const port, file = "    ports: [\"${PORT}:80\"]\n", "    env_file: [{path: .env}]\n"
	const sets = "variables are not set, because .env is missing: copy the example and fill in its values: cp .env.example .env"
	for what, tt := range map[string]struct {
		content, example string
		want             []string // in the error, or the warnings if there is none
	}{
		"a variable": {port, ".env.example", []string{`"PORT" variable is not set`, sets}},
		"a variable in need": {"    command: ${DO:?say what}\n", ".env.example",
			[]string{"compose.yaml:4: services.web.command: required variable DO is missing a value: say what\n" + sets}},
		"the file": {file, "example.env",
			[]string{"file not found: .env: " +
				"copy the example and fill in its values: cp example.env .env"}},
		"a file of its own": {"    env_file: prod.env\n", "prod.env.sample",
			[]string{"file not found: prod.env: " +
				"copy the example and fill in its values: cp prod.env.sample prod.env"}},
		"no example":            {port, "README", []string{`"PORT" variable is not set`}},
		"nothing that is unset": {"", ".env.example", nil},
	} {
		t.Run(what, func(t *testing.T) {
			dir := write(t, "compose.yaml", "services:\n  web:\n    image: x\n"+tt.content)
			testkit.Write(t, filepath.Join(dir, tt.example), "")
			p, err := load(t, dir, compose.Source{})
			got := fmt.Sprint(err)
			if err == nil {
				got = strings.Join(p.Warnings, "\n")
			}
			for _, want := range tt.want {
				if !strings.Contains(got, want) {
					t.Errorf("got %s\nwant %s", got, want)
				}
			}
			if n := strings.Count(got, "\n"); n > 1 || len(tt.want) == 0 && got != "" {
				t.Errorf("got %s\nwant no more than %q", got, tt.want)
			}
		})
	}
}

func TestNoFile(t *testing.T) {
	if _, err := load(t, t.TempDir(), compose.Source{}); err == nil ||
		!strings.Contains(err.Error(), "compose.yaml, compose.yml, docker-compose.yml") {
		t.Errorf("got %v, want the names that were looked for", err)
	}
	if _, err := load(t, t.TempDir(), compose.Source{Files: []string{"shop.yaml"}}); err == nil ||
		!strings.Contains(err.Error(), "file not found") {
		t.Errorf("got %v, want that there is no such file", err)
	}
}

// TestRefusals checks that what cannot work is named with its line, and nothing else is refused.
func TestRefusals(t *testing.T) {
	const content = `services:
  web:
    image: nginx:1
    device_cgroup_rules: ['c 1:3 mr']
    ipc: service:vpn
    security_opt: [seccomp=unconfined]
    volumes:
      - data:/data
      - type: image
        source: other
        target: /other
      - data
    stop_grace_period: 3h
    environment:
      ORCH_JOB: x
  vpn:
    image: "not an image"
    ports: ["80:80", "80:81"]
    secrets: [key]
volumes:
  data:
secrets:
  key:
    file: missing.key
`
	var got []string
	for _, f := range planOf(t, content).Refused() {
		got = append(got, f.Where+" "+f.Key)
	}
	want := []string{
		"compose.yaml:4 services.web.device_cgroup_rules", "compose.yaml:17 services.vpn.image",
		"compose.yaml:18 services.vpn.ports.1.published",
		"compose.yaml:5 services.web.ipc", "compose.yaml:9 services.web.volumes.1", "compose.yaml:12 services.web.volumes.2",
		"compose.yaml:15 services.web.environment.ORCH_JOB", "compose.yaml:13 services.web.stop_grace_period",
		"compose.yaml:24 secrets.key.file",
	}
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestFileFromStdin(t *testing.T) {
	for content, want := range map[string]string{"services:\n  web: {image: x}\n": "",
		strings.Repeat("#", 17<<20): "the standard input is larger than the limit of 16 MiB"} {
		p, err := compose.Load(t.Context(), compose.Source{Files: []string{"-"}, Project: "shop", Stdin: strings.NewReader(content)})
		if want == "" && (err != nil || len(p.Services) != 1) || want != "" && (err == nil || err.Error() != want) {
			t.Errorf("%.20q: got the error %v, want %q", content, err, want)
		}
	}
}
