package main

import (
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// sourceTree returns a directory with these files. Each file contains its own name.
func sourceTree(t *testing.T, names ...string) string {
	t.Helper()
	files := fstest.MapFS{}
	for _, name := range names {
		files[name] = &fstest.MapFile{Data: []byte("text of " + name + "\n")}
	}

	dir := t.TempDir()
	if err := os.CopyFS(dir, files); err != nil {
		t.Fatal(err)
	}
	return dir
}

// licensesOf returns the license text for v1.2.3 of a module that is stored in dir, and of which one package is linked.
func licensesOf(module, dir, importPath string) (string, error) {
	linked := listedPackage{ImportPath: importPath}
	linked.Module.Path = module
	linked.Module.Dir = dir

	c, err := moduleComponent(&debug.Module{Path: module, Version: "v1.2.3"}, []listedPackage{linked})
	if err != nil {
		return "", err
	}
	text, err := formatLicenses([]component{c})
	return string(text), err
}

func TestLicensesCoverTheLinkedPackages(t *testing.T) {
	want := []string{"LICENSE-MIT", "License.txt", "NOTICE", "PATENTS", "A/COPYING", "A/b/LICENSE.md"}
	others := []string{"README.md", "license.go", "licenses/list", "A/b/unlinked/LICENSE", "unlinked/LICENSE"}
	dir := sourceTree(t, slices.Concat(want, others)...)

	text, err := licensesOf("example.com/m", dir, "example.com/m/A/b")
	if err != nil {
		t.Fatal(err)
	}

	var got []string
	for line := range strings.Lines(text) {
		if name, ok := strings.CutPrefix(line, "text of "); ok {
			got = append(got, strings.TrimSpace(name))
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("got the files %q, want %q", got, want)
	}
	if !strings.Contains(text, "\nexample.com/m@v1.2.3\n") || strings.Contains(text, dir) {
		t.Errorf("got\n%s\nwant the module's version, and no local path", text)
	}
}

func TestModuleWithoutLicenseFails(t *testing.T) {
	for _, file := range []string{"README.md", "NOTICE", "license.go", "license-tool/LICENSE"} {
		dir := sourceTree(t, file, "license-tool/tool.go")
		_, err := licensesOf("example.com/m", dir, "example.com/m/license-tool")
		if want := "example.com/m@v1.2.3 has no LICENSE"; err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("with only %s: got %v, want %q", file, err, want)
		}
	}
}

func TestEmbeddedDataIsCredited(t *testing.T) {
	dir := sourceTree(t, "LICENSE", "publicsuffix/list.go")
	got, err := licensesOf("golang.org/x/net", dir, "golang.org/x/net/publicsuffix")
	if want := "Public Suffix List"; err != nil || !strings.Contains(got, want) {
		t.Errorf("got %q, %v, want %q in the text", got, err, want)
	}
}

func TestStandardLibraryLicense(t *testing.T) {
	for _, file := range []string{"LICENSE", "src/vendor/golang.org/x/crypto/LICENSE"} {
		got, err := formatLicenses([]component{standardLibrary("go1.27.0", sourceTree(t, file))})
		if want := "text of " + file; err != nil || !strings.Contains(string(got), want) {
			t.Errorf("got %q, %v, want %q in the text", got, err, want)
		}
	}
}

func TestNameOfReplacedModule(t *testing.T) {
	for want, replacement := range map[string]*debug.Module{
		"m@v1.0.0, replaced by fork@v1.0.1":  {Path: "fork", Version: "v1.0.1", Sum: "h1:x"},
		"m@v1.0.0, replaced by a local copy": {Path: filepath.Join(t.TempDir(), "m"), Version: "(devel)"},
	} {
		if got := moduleName(&debug.Module{Path: "m", Version: "v1.0.0", Replace: replacement}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
