package main

import (
	"bytes"
	"debug/buildinfo"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
)

// licensesSuffix turns the path of a binary into the path of its third-party licenses. nfpm.yaml has it too.
const licensesSuffix = ".licenses"

const licensesIntro = `Third-party licenses

orch itself is under the MIT license. Its binary also contains the software below, which has its own licenses and notices.

To get the source code of a module, run: go mod download -json MODULE@VERSION
The source code of Go is at https://go.dev/dl.
`

var (
	licenseName = regexp.MustCompile(`(?i)^((un)?licen[cs]e|copying)([-._].*)?$`)
	noticeName  = regexp.MustCompile(`(?i)^(notices?|patents|copyright)([-._].*)?$`)
)

// embeddedData credits the data that a package embeds from another project, since the module's license files do not mention it.
// The key is the import path. The files that orch itself embeds, such as the dashboard, are all its own.
var embeddedData = map[string]string{
	"golang.org/x/net/publicsuffix": "This module embeds the Public Suffix List, which is under the Mozilla Public License 2.0.\n" +
		"Source: https://publicsuffix.org/list/\nLicense: https://mozilla.org/MPL/2.0/",
	"github.com/santhosh-tekuri/jsonschema/v6": "This module embeds the JSON Schema meta-schemas (BSD-3-Clause or AFL-3.0).\n" +
		"Copyright (c) 2022 JSON Schema Specification Authors\n" +
		"Source and license: https://github.com/json-schema-org/json-schema-spec",
}

// A component is a module in the binary, or the standard library.
type component struct {
	name  string   // includes the version
	files fs.FS    // the source tree
	dirs  []string // the directories in files that have linked packages
	notes []string // from embeddedData
}

// A listedPackage has the fields of go list that locate a package's source.
type listedPackage struct {
	ImportPath string
	Module     struct{ Path, Dir string } // empty for the standard library
}

// writeLicenses collects the third-party licenses of a platform's binary into a file next to the binary.
func (r release) writeLicenses(platform string) error {
	binary := filepath.Join(r.programs, platform)
	info, err := buildinfo.ReadFile(binary)
	if err != nil {
		return err
	}

	// The binary records its modules, but neither its packages nor where their source is stored.
	packages, err := listPackages(info.Path, platform)
	if err != nil {
		return err
	}
	goroot, err := goOutput(platform, "env", "GOROOT")
	if err != nil {
		return err
	}

	components := []component{standardLibrary(info.GoVersion, strings.TrimSpace(string(goroot)))}
	for _, module := range info.Deps {
		c, err := moduleComponent(module, packages)
		if err != nil {
			return err
		}
		components = append(components, c)
	}

	text, err := formatLicenses(components)
	if err != nil {
		return err
	}
	return os.WriteFile(binary+licensesSuffix, text, 0o600)
}

// writeCopyright writes the copyright file of the .deb. That format has no license field, so this file must say that the MIT license
// covers only a part of the binary.
func (r release) writeCopyright() error {
	license, err := os.ReadFile("LICENSE")
	if err != nil {
		return err
	}

	const preface = "The license below covers orch's own code. The binary also contains software under\n" +
		"other licenses: see /usr/share/doc/orch/THIRD_PARTY_LICENSES.\n\n"
	return os.WriteFile(filepath.Join(r.programs, "copyright"), append([]byte(preface), license...), 0o600)
}

// goOutput runs the go command for a platform, and returns its standard output.
func goOutput(platform string, args ...string) ([]byte, error) {
	system, arch, _ := strings.Cut(platform, "/")
	cmd := exec.Command("go", args...)
	cmd.Env = append(os.Environ(), "GOOS="+system, "GOARCH="+arch)
	cmd.Stderr = os.Stderr

	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go %s: %w", args[0], err)
	}
	return out, nil
}

// listPackages returns the packages that a main package links on a platform.
func listPackages(mainPackage, platform string) ([]listedPackage, error) {
	out, err := goOutput(platform, "list", "-deps", "-json=ImportPath,Module", mainPackage)
	if err != nil {
		return nil, err
	}

	var packages []listedPackage
	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		var p listedPackage
		if err := decoder.Decode(&p); err != nil {
			return nil, fmt.Errorf("go list: %w", err)
		}
		packages = append(packages, p)
	}
	return packages, nil
}

// standardLibrary returns the component for Go itself. The modules that Go vendors have the same LICENSE and PATENTS files, so they
// need no entries, and can supply these files if a distribution of Go has moved them out of GOROOT.
func standardLibrary(version, goroot string) component {
	dir := goroot
	if _, err := os.Stat(filepath.Join(goroot, "LICENSE")); err != nil {
		dir = filepath.Join(goroot, "src/vendor/golang.org/x/crypto")
	}
	return component{name: "Go standard library and runtime, " + version, files: os.DirFS(dir)}
}

// moduleComponent returns the component for one of the binary's modules.
func moduleComponent(module *debug.Module, packages []listedPackage) (component, error) {
	c := component{name: moduleName(module)}
	for _, p := range packages {
		if p.Module.Path != module.Path || p.Module.Dir == "" {
			continue
		}

		c.files = os.DirFS(p.Module.Dir)
		c.dirs = append(c.dirs, path.Join(".", strings.TrimPrefix(p.ImportPath, module.Path)))
		if note, ok := embeddedData[p.ImportPath]; ok {
			c.notes = append(c.notes, note)
		}
	}

	if c.files == nil {
		return c, fmt.Errorf("%s is in the binary, but go list does not find its source", c.name)
	}
	return c, nil
}

// moduleName returns the path and version under which a module's source can be downloaded.
func moduleName(module *debug.Module) string {
	name := module.Path + "@" + module.Version
	switch replacement := module.Replace; {
	case replacement == nil:
		return name
	case replacement.Sum == "": // only a directory has no checksum, and its path must not be published
		return name + ", replaced by a local copy"
	default:
		return name + ", replaced by " + moduleName(replacement)
	}
}

// formatLicenses returns the license files of all components as one text.
func formatLicenses(components []component) ([]byte, error) {
	rule := strings.Repeat("=", 80)
	text := bytes.NewBufferString(licensesIntro)
	for _, c := range components {
		names, err := c.licenseFiles()
		if err != nil {
			return nil, fmt.Errorf("%s: %w", c.name, err)
		}

		// A notice grants no rights, and a license in a subdirectory covers only that directory.
		if !slices.ContainsFunc(names, isModuleLicense) {
			return nil, fmt.Errorf("%s has no LICENSE or COPYING file in its top directory, so it cannot be distributed", c.name)
		}

		fmt.Fprintf(text, "\n%s\n%s\n%s\n", rule, c.name, rule)
		for _, note := range c.notes {
			fmt.Fprintf(text, "\n%s\n", note)
		}
		for _, name := range names {
			content, err := fs.ReadFile(c.files, name)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", c.name, err)
			}
			fmt.Fprintf(text, "\n--- %s ---\n\n%s\n", name, bytes.TrimRight(content, "\r\n"))
		}
	}
	return text.Bytes(), nil
}

func isModuleLicense(name string) bool {
	return path.Dir(name) == "." && licenseName.MatchString(name)
}

// licenseFiles returns the paths of the licenses and notices in the directories of the linked packages, and in all their parents.
func (c component) licenseFiles() ([]string, error) {
	subdirs := map[string]bool{}
	for _, dir := range c.dirs {
		for ; dir != "."; dir = path.Dir(dir) {
			subdirs[dir] = true
		}
	}
	dirs := append([]string{"."}, slices.Sorted(maps.Keys(subdirs))...)

	var names []string
	for _, dir := range dirs {
		entries, err := fs.ReadDir(c.files, dir)
		if err != nil {
			return nil, err
		}

		for _, entry := range entries {
			name := entry.Name()
			if entry.IsDir() || path.Ext(name) == ".go" {
				continue
			}
			if licenseName.MatchString(name) || noticeName.MatchString(name) {
				names = append(names, path.Join(dir, name))
			}
		}
	}
	return names, nil
}
