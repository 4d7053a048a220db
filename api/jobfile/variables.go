package jobfile

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"

	"github.com/exitae337/orchestergo/api"
)

// variable matches ${NAME}, also with one of Compose's modifiers, as in ${NAME:-default}.
var variable = regexp.MustCompile(`\$\{([A-Za-z_]\w{0,79})(:?[-?+][^}]*)?\}`)

// commandFields have commands, in which a variable can be meant for the task's shell.
var commandFields = []string{"command", "entrypoint", "healthcheck", "post_start", "pre_stop"}

// script matches a command, as printed by fmt, that passes a script to a shell. A command that starts with -c is for an image whose
// entrypoint is a shell.
var script = regexp.MustCompile(`^\[-c |CMD-SHELL|[\s\[/](ba|a|da|k|z|fi)?sh\b.*[\s\[]-[a-z]*c[a-z]*[\s\]]`)

// maxVariableWarnings keeps a generated file from filling the screen.
const maxVariableWarnings = 10

// LiteralVariables returns a warning for each value with ${NAME}, which Compose would expand. The warnings quote only the variable's name,
// since the rest of the value can be secret.
func (f File) LiteralVariables() (warnings []api.Warning) {
	var visit func(value any, path string)
	visit = func(value any, path string) {
		switch value := value.(type) {
		case map[string]any:
			for _, key := range slices.Sorted(maps.Keys(value)) {
				visit(value[key], path+"/"+api.PointerToken(key))
			}
		case []any:
			for i, item := range value {
				visit(item, path+"/"+strconv.Itoa(i))
			}
		case string:
			if match := variable.FindStringSubmatch(value); match != nil && len(warnings) < maxVariableWarnings {
				warnings = append(warnings, api.Warning{
					Code:    api.WarnLiteralVariable,
					Subject: path,
					Detail:  fmt.Sprintf("%s contains ${%s}, which is not expanded in a job file", path, match[1]),
					Hint:    "write the value itself, or use a secret",
				})
			}
		}
	}

	var job map[string]any
	_ = json.Unmarshal(f.JSON, &job) // the decoder reports malformed JSON
	for _, field := range slices.Sorted(maps.Keys(job)) {
		words := fmt.Sprint(job[field])
		if entrypoint := job["entrypoint"]; field == "command" && entrypoint != nil {
			words = fmt.Sprint(entrypoint) + words
		}
		if !slices.Contains(commandFields, field) || !script.MatchString(words) {
			visit(job[field], api.PointerToken(field))
		}
	}
	return warnings
}

// Warnings returns [File.LiteralVariables] as sentences.
func (f File) Warnings() (sentences []string) {
	for _, warning := range f.LiteralVariables() {
		sentences = append(sentences, warning.Detail+"; "+warning.Hint)
	}
	return sentences
}
