package sim_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/scenarios/sim"
)

// testsBelow returns the names of all tests below some directories of the module.
func testsBelow(t *testing.T, dirs ...string) map[string]bool {
	t.Helper()
	names := map[string]bool{}
	collect := func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		source, err := os.ReadFile(path)
		for line := range strings.Lines(string(source)) {
			if rest, ok := strings.CutPrefix(line, "func Test"); ok {
				name, _, _ := strings.Cut(rest, "(")
				names["Test"+name] = true
			}
		}
		return err
	}
	for _, dir := range dirs {
		if err := filepath.WalkDir(filepath.Join("../..", dir), collect); err != nil {
			t.Fatal(err)
		}
	}
	return names
}

// TestFlagsNameTests checks that each bug in the simulator's own code names a test of the real code.
func TestFlagsNameTests(t *testing.T) {
	t.Parallel()
	tests := testsBelow(t, "gossip", "peer", "runtime", "scenarios/datatest")
	for _, field := range reflect.VisibleFields(reflect.TypeFor[sim.Bug]()) {
		if name := field.Tag.Get("test"); field.Type.Kind() == reflect.Bool && !tests[name] {
			t.Errorf("Bug.%s names the test %q, want one that exists", field.Name, name)
		}
	}
}
