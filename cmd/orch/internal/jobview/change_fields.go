package jobview

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// maxValue is the number of characters after which a value in a list of changes is cut.
const maxValue = 100

// ChangedFields returns a sorted line for each setting in which next differs from old, such as "replicas: 2 -> 3". The lines end up in
// the logs of CI systems, so they omit the values that a read-only token cannot see.
func ChangedFields(old, next api.Job) []string {
	before, after := settingsOf(old), settingsOf(next)
	reader := api.Token{Role: api.ReadRole}
	shownBefore, shownAfter := settingsOf(reader.Show(old)), settingsOf(reader.Show(next))

	all := maps.Clone(before)
	maps.Copy(all, after)

	var lines []string
	for _, path := range slices.Sorted(maps.Keys(all)) {
		from, to := shownBefore[path], shownAfter[path]
		var change string
		switch {
		case before[path] == after[path]:
			continue
		case from == to:
			change = "changed"
		case from == "":
			change = "added" + valueSuffix(to)
		case to == "":
			change = "removed" + valueSuffix(from)
		default:
			change = output.Shorten(from, maxValue) + " -> " + output.Shorten(to, maxValue)
		}
		lines = append(lines, path+": "+change)
	}
	return lines
}

func valueSuffix(value string) string {
	if value == api.Hidden {
		return ""
	}
	return " (" + output.Shorten(value, maxValue) + ")"
}

// settingsOf returns the values in the specification of job by their paths, such as "resources.cpus" or "ports[0].target".
func settingsOf(job api.Job) map[string]string {
	encoded, _ := json.Marshal(job.Spec()) // a valid job can be encoded
	decoder := json.NewDecoder(bytes.NewReader(encoded))
	decoder.UseNumber()
	var fields map[string]any
	_ = decoder.Decode(&fields)

	settings := map[string]string{}
	for name, value := range fields {
		addSettings(settings, name, value)
	}
	return settings
}

// addSettings adds a decoded JSON value to settings. A list of words, such as a command, stays one value.
func addSettings(settings map[string]string, path string, value any) {
	switch v := value.(type) {
	case nil:
	case map[string]any:
		for key, item := range v {
			addSettings(settings, path+"."+key, item)
		}
	case []any:
		var words []string
		for i, item := range v {
			if word, ok := item.(string); ok {
				words = append(words, fmt.Sprintf("%q", word))
			} else {
				addSettings(settings, fmt.Sprintf("%s[%d]", path, i), item)
			}
		}
		if len(words) > 0 {
			settings[path] = "[" + strings.Join(words, ", ") + "]"
		}
	default:
		settings[path] = cmp.Or(fmt.Sprint(v), `""`)
	}
}
