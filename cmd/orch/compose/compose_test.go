package compose_test

import (
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

// load reads the project in a directory.
func load(t *testing.T, dir string, s compose.Source) (*compose.Project, error) {
	t.Helper()
	t.Chdir(dir)
	s.Dir = "."
	return compose.Load(t.Context(), s)
}

// read is load for a project that has no fault.
func read(t *testing.T, dir string, s compose.Source) *compose.Project {
	t.Helper()
	p, err := load(t, dir, s)
	testkit.Must(t, err)
	return p
}

// planOf returns what orch makes of a Compose file.
func planOf(t *testing.T, content string) compose.Plan {
	t.Helper()
	return compose.Make(read(t, write(t, "compose.yaml", content), compose.Source{}))
}

// TestPlansOfProjects compares the plan of each project in testdata with the file want.json beside it.
// UPDATE_GOLDEN=1 writes these files.
func TestPlansOfProjects(t *testing.T) {
	for name, s := range map[string]compose.Source{
		"app": {}, "blog": {}, "build": {}, "monitoring": {}, "proxy": {}, "queue": {},
		"profiles": {Profiles: []string{"tools"}, Environ: []string{"TAG=v2"}},
		"vault":    {Environ: []string{"TLS_KEY=example"}, Project: "safe"},
	} {
		t.Run(name, func(t *testing.T) {
			golden, err := filepath.Abs(filepath.Join("testdata", name, "want.json"))
			testkit.Must(t, err)
			dir := copyProject(t, filepath.Dir(golden))
			p := read(t, dir, s)
			b, err := json.MarshalIndent(summary(t, compose.Make(p)), "", "  ")
			testkit.Must(t, err)
			got := strings.ReplaceAll(string(b), dir, "DIR") + "\n"
			if got != testkit.Golden(t, golden, got) {
				t.Errorf("got %s\nwhich %s does not have", got, golden)
			}
		})
	}
}

// copyProject returns a copy of a project whose files have the mode 0644. In a checkout they have what the umask allows, and a
// plan has the modes of files.
func copyProject(t *testing.T, from string) string {
	t.Helper()
	temp, err := filepath.EvalSymlinks(t.TempDir())
	testkit.Must(t, err)
	dir := filepath.Join(temp, filepath.Base(from))
	testkit.Must(t, os.CopyFS(dir, os.DirFS(from)))
	testkit.Must(t, filepath.WalkDir(dir, func(name string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() {
			return err
		}
		return os.Chmod(name, 0o644)
	}))
	return dir
}

// summary leaves out of a plan what is as in every job.
func summary(t *testing.T, p compose.Plan) any {
	t.Helper()
	type service struct {
		Job   map[string]any
		After []compose.Condition `json:",omitempty"`
		Dirs  []string            `json:",omitempty"`
		Here  string              `json:",omitempty"`
	}
	out := struct {
		Services []service
		Values   map[string]string `json:",omitempty"`
		Findings []string          `json:",omitempty"`
	}{Values: map[string]string{}}
	for _, s := range p.Services {
		out.Services = append(out.Services, service{unusual(t, s.Job), s.After, s.Dirs, s.Here()})
	}
	for _, v := range p.Values {
		out.Values[v.Name] = string(v.Content) + v.File
	}
	for _, f := range p.Findings {
		if f.Refused {
			out.Findings = append(out.Findings, "refused: "+f.String())
		} else {
			out.Findings = append(out.Findings, f.String())
		}
	}
	return out
}

// unusual returns the fields of a job that are not as in every job of a Compose file.
func unusual(t *testing.T, job api.Job) map[string]any {
	t.Helper()
	out := fields(t, job)
	usual := api.NewJob()
	usual.Resources = api.Resources{CPUs: 10, Memory: 16 << 20}
	for key, value := range fields(t, usual) {
		if reflect.DeepEqual(out[key], value) {
			delete(out, key)
		}
	}
	return out
}

// fields returns a job as JSON has it.
func fields(t *testing.T, job api.Job) map[string]any {
	t.Helper()
	b, err := json.Marshal(job.Spec())
	testkit.Must(t, err)
	var out map[string]any
	testkit.Must(t, json.Unmarshal(b, &out))
	return out
}
