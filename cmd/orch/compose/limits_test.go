package compose_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

// doubling returns a file of variables whose last one, Vn, has 2^n KiB.
func doubling(n int) string {
	content := "V0=" + strings.Repeat("x", 1<<10) + "\n"
	for i := range n {
		content += fmt.Sprintf("V%d=${V%d}${V%d}\n", i+1, i, i)
	}
	return content
}

func TestExpandedVariablesHaveALimit(t *testing.T) {
	testkit.Long(t)
	const want = "the variables expand to more than the limit of 64 MiB"

	for name, files := range usesOfVariables {
		t.Run(name, func(t *testing.T) {
			_, err := load(t, project(t, append([]string{name, doubling(18)}, files...)...), compose.Source{})
			if fmt.Sprint(err) != name+": "+want {
				t.Errorf("got %v, want %s: %s", err, name, want)
			}
		})
	}

	t.Run("compose.yaml", func(t *testing.T) {
		file := "services: {web: {image: web, hostname: " + strings.Repeat("$V10", 100) + "}}"
		_, err := load(t, project(t, ".env", doubling(10), "compose.yaml", file), compose.Source{})
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %.200v, want %s", err, want)
		}
	})
}

func TestDevicesAreRefused(t *testing.T) {
	for name, c := range map[string]struct{ file, content, want string }{
		"a Compose file": {"/dev/zero", "", "/dev/zero is larger than the limit of 16 MiB"},
		"include":        {"compose.yaml", "include: [/dev/zero]", "/dev/zero is a device"},
		"extends":        {"compose.yaml", "services: {web: {extends: {file: /dev/zero, service: web}}}", "/dev/zero is a device"},
		"label_file":     {"compose.yaml", "services: {web: {image: web, label_file: /dev/zero}}", "/dev/zero is a device"},
		"env_file":       {"compose.yaml", "services: {web: {image: web, env_file: /dev/zero}}", "/dev/zero is larger than the limit"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := load(t, project(t, "compose.yaml", c.content), compose.Source{Files: []string{c.file}})
			if !strings.Contains(fmt.Sprint(err), c.want) {
				t.Errorf("got %v, want %s", err, c.want)
			}
		})
	}
}

func TestComposeFileInAPipe(t *testing.T) {
	loadPipe := func(t *testing.T, content string) (*compose.Project, error) {
		dir := project(t, ".env", "TAG=v2")
		name := filepath.Join(dir, "piped.yaml")
		testkit.Must(t, syscall.Mkfifo(name, 0o600))
		go func() { _ = os.WriteFile(name, []byte(content), 0o600) }() // fails if the reader has had enough
		return load(t, dir, compose.Source{Files: []string{"piped.yaml"}})
	}

	p, err := loadPipe(t, "services: {web: {image: 'web:${TAG}'}}")
	testkit.Must(t, err)
	dir, err := os.Getwd()
	testkit.Must(t, err)
	got := append([]string{p.Services["web"].Image, p.WorkingDir}, p.ComposeFiles...)
	if want := []string{"web:v2", dir, filepath.Join(dir, "piped.yaml")}; !slices.Equal(got, want) {
		t.Errorf("got the image, directory and files %q, want %q", got, want)
	}

	for content, want := range map[string]string{
		"services: {web: {image: [web}}": "piped.yaml:1: did not find",
		strings.Repeat("#", 17<<20):      "piped.yaml is larger than the limit of 16 MiB",
	} {
		if _, err := loadPipe(t, content); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
