// Package promises compares this tree with the latest release: whatever a program did against it, by the command line, the HTTP API or
// the Go client, has to work with this build, unless the changelog announces the break.
package promises_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/scenarios/tests/releasetest"
)

// root is the directory of the repository.
const root = "../.."

// announcedBreaks are the changes that the changelog announces for this build, as the tests name them. Empty the list with each release.
var announcedBreaks = []string{
	"./api/rest: (*Client).RemoveNode: changed from func(context.Context, string) (github.com/exitae337/orchestergo/api.Node, error) to func(context.Context, string, github.com/exitae337/orchestergo/api.NodeRemoval) (github.com/exitae337/orchestergo/api.Node, error)",
	"./api/rest: (*Client).RemoveNodeWith: removed",
	"./api/rest: (*Client).RestartTask: changed from func(context.Context, string) (github.com/exitae337/orchestergo/api.Task, error) to func(context.Context, string, github.com/exitae337/orchestergo/api.TaskRestart) (github.com/exitae337/orchestergo/api.Task, error)",
	"./api/rest: (*Client).RestartTaskWith: removed",
	"./api/rest: (*Client).SetSecret: changed from func(context.Context, string, []byte) error to func(context.Context, string, []byte, github.com/exitae337/orchestergo/api.SecretOptions) (github.com/exitae337/orchestergo/api.WrittenSecret, error)",
	"./api/rest: (*Client).WriteSecret: removed",
	"./api: AddressKeeper: removed",
	"./api: Alerter: removed",
	"./api: DeletedVolumeKeeper: removed",
	"./api: DomainServer: removed",
	"./api: ImageChecker: removed",
	"./api: ImageLayerCounter: removed",
	"./api: ImageLister: removed",
	"./api: ImageLoader: removed",
	"./api: Job.ChangesOnlyPriority: removed",
	"./api: LossForecaster: removed",
	"./api: Membership: removed",
	"./api: NetworkServer: removed",
	"./api: PathPreparer: removed",
	"./api: Rebalancer: removed",
	"./api: SecretStore.SetSecret: changed from func(context.Context, string, []byte) error to func(context.Context, string, []byte, SecretOptions) (WrittenSecret, error)",
	"./api: SecretWriter: removed",
	"./api: Service.RemoveNode: changed from func(context.Context, string) (Node, error) to func(context.Context, string, NodeRemoval) (Node, error)",
	"./api: Service.RemoveNodeWith: removed",
	"./api: Service.RestartTask: changed from func(context.Context, string) (Task, error) to func(context.Context, string, TaskRestart) (Task, error)",
	"./api: StatsReader: removed",
	"./api: StepPlanner: removed",
	"./api: TaskRestarter: removed",
	"./api: TokenStore: removed",
	"./api: ValueSender: removed",
	"./api: VolumeArchiver: removed",
	"./api: VolumeVerifier: removed",
	"./api: WarnGuardLost: removed",
	"./api: WithoutDefaultPace: removed",
	"./api: WriteOptions.Format: removed",
	"./api: WriteOptions.Knows: removed",
	"./api: Written.DataWarning: removed",
}

// wantOnlyAnnounced fails for each break that is not announced.
func wantOnlyAnnounced(t *testing.T, breaks []string) {
	t.Helper()
	for _, found := range breaks {
		if !slices.Contains(announcedBreaks, found) {
			t.Errorf("got the break %q since %s, want none that is not announced", found, releasetest.Latest.Version)
		}
	}
}

// read returns a file of this tree.
func read(t *testing.T, path string) []byte {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(root, path))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// headings and flags as commands.md has them, and a line of the page about exit codes.
var (
	heading  = regexp.MustCompile(`^## (orch.*)$`)
	flag     = regexp.MustCompile(`^ {2}(?:(-\w), | {4})(--[a-z-]+)`)
	exitCode = regexp.MustCompile(`^ {2}(\d+) +\S`)
)

// sharedFlag matches a flag in a line that refers to another command for its description: "As in [orch ps](#orch-ps): `-q/--quiet`".
var sharedFlag = regexp.MustCompile("`(?:(-\\w)/)?(--[a-z-]+)")

// words returns all commands, flags and exit codes of a commands.md: "orch run", "orch run -d".
func words(page []byte) map[string]bool {
	out, command := map[string]bool{}, ""
	for line := range strings.Lines(string(page)) {
		if m := heading.FindStringSubmatch(strings.TrimSpace(line)); m != nil {
			command = m[1]
			out[command] = true
		}

		pattern := flag
		if strings.HasPrefix(line, "As in [orch") {
			pattern = sharedFlag
		}
		for _, m := range pattern.FindAllStringSubmatch(line, -1) {
			// Cobra gives every command --help, so the page no longer lists it.
			if m[2] == "--help" {
				continue
			}

			out[command+" "+m[2]] = true
			if m[1] != "" {
				out[command+" "+m[1]] = true
			}
		}

		if m := exitCode.FindStringSubmatch(line); m != nil && command == "orch exit-codes" {
			out["exit code "+m[1]] = true
		}
	}
	return out
}

func TestCommandsStay(t *testing.T) {
	const path = ".github/docs/commands.md"
	now := words(read(t, path))
	then := words(releasetest.Latest.File(t, path))
	if len(then) < 100 {
		t.Fatalf("found %d commands and flags in the page of the release, want some hundred", len(then))
	}

	var breaks []string
	for word := range then {
		if !now[word] {
			breaks = append(breaks, word+" is gone")
		}
	}
	wantOnlyAnnounced(t, breaks)
}

// document is the part of an OpenAPI document that programs rely on.
type document struct {
	Paths      map[string]map[string]operation `json:"paths"`
	Components struct {
		Schemas map[string]schema `json:"schemas"`
	} `json:"components"`
}

type operation struct {
	Parameters []struct {
		Name     string `json:"name"`
		Required bool   `json:"required"`
	} `json:"parameters"`
	Responses map[string]any `json:"responses"`
}

type schema struct {
	Type       any               `json:"type"`
	Ref        string            `json:"$ref"`
	Properties map[string]schema `json:"properties"`
	Required   []string          `json:"required"`
}

func TestDocumentStays(t *testing.T) {
	const path = "api/rest/openapi.json"
	parse := func(t *testing.T, b []byte) (d document) {
		t.Helper()
		if err := json.Unmarshal(b, &d); err != nil {
			t.Fatal(err)
		}
		return d
	}
	now := parse(t, read(t, path))
	then := parse(t, releasetest.Latest.File(t, path))
	if len(then.Paths) < 20 || len(then.Components.Schemas) < 20 {
		t.Fatalf("the document of the release has %d paths and %d schemas, want more", len(then.Paths), len(then.Components.Schemas))
	}

	var breaks []string
	for path, operations := range then.Paths {
		for method, old := range operations {
			is, ok := now.Paths[path][method]
			if !ok {
				breaks = append(breaks, method+" "+path+" is gone")
				continue
			}
			breaks = append(breaks, compareOperations(method+" "+path, old, is)...)
		}
	}
	for name, old := range then.Components.Schemas {
		breaks = append(breaks, compareSchemas(name, old, now.Components.Schemas[name])...)
	}
	wantOnlyAnnounced(t, breaks)
}

// compareOperations finds parameters that are gone or newly required, and statuses that are gone.
func compareOperations(name string, then, now operation) (breaks []string) {
	had, has := map[string]bool{}, map[string]bool{}
	for _, p := range then.Parameters {
		had[p.Name] = true
	}
	for _, p := range now.Parameters {
		has[p.Name] = true
		if p.Required && !had[p.Name] {
			breaks = append(breaks, fmt.Sprintf("%s now requires %s", name, p.Name))
		}
	}
	for p := range had {
		if !has[p] {
			breaks = append(breaks, fmt.Sprintf("%s does not take %s any more", name, p))
		}
	}
	for status := range then.Responses {
		if now.Responses[status] == nil {
			breaks = append(breaks, fmt.Sprintf("%s does not answer with %s any more", name, status))
		}
	}
	return breaks
}

// compareSchemas finds fields that are gone, or have another type. A field that got a null beside its
// type names neither.
func compareSchemas(name string, then, now schema) (breaks []string) {
	a, _ := json.Marshal(then.Type)
	b, _ := json.Marshal(now.Type)
	if then.Type != nil && now.Type != nil && string(a) != string(b) || then.Ref != "" && now.Ref != "" && then.Ref != now.Ref {
		breaks = append(breaks, fmt.Sprintf("%s was %s%s, and is %s%s", name, a, then.Ref, b, now.Ref))
	}
	for field, old := range then.Properties {
		is, ok := now.Properties[field]
		if !ok {
			breaks = append(breaks, fmt.Sprintf("%s.%s is gone", name, field))
			continue
		}
		breaks = append(breaks, compareSchemas(name+"."+field, old, is)...)
	}
	return breaks
}
