package dashboard

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// This file turns the specification of a job into lines. It works on the job's JSON, so that a new option needs nothing here.

// A setting is one line of a specification.
type setting struct {
	Field      string // the JSON name of a field of the job
	Key, Value string // the key says which part of the field it is, such as the name of a variable
}

// A line is a setting as a viewer sees it in a specification, or in the differences of two.
type line struct {
	setting
	Sign string // in differences "−" or "+", and else ""
}

// A section is the lines of one field.
type section struct {
	Head  string
	Lines []line
}

// firstFields are shown before the others, which follow by name.
var firstFields = []string{
	"image", "digest", "entrypoint", "command", "schedule", "time_zone", "env", "secrets", "volumes", "ports", "domains",
}

// heads has the words for those fields whose JSON names say too little.
var heads = map[string]string{"env": "Variables", "volumes": "Mounts", "resources": "Reserved"}

// items says for lists of objects which members make the key of a line, and with which its value begins. Other lists are numbered.
var items = map[string]struct {
	key  []string
	main string
}{
	"secrets": {[]string{"path"}, "secret"},
	"volumes": {[]string{"target"}, "source"},
	"devices": {[]string{"target"}, "source"},
	"ports":   {[]string{"target"}, "published"},
	"domains": {[]string{"name", "path"}, ""},
}

// specification returns what j has beyond the defaults, as the holder of a token may see it.
func specification(j api.Job, who api.Token) []section {
	defaults := api.NewJob()
	defaults.Name = j.Name
	return sections(beyond(j, who.Show(j), defaults, ""))
}

// differences returns the lines that only one of two specifications has. A line whose value is hidden is there if the value differs.
func differences(from, to api.Job, who api.Token) []section {
	return sectionsByKey(slices.Concat(beyond(from, who.Show(from), to, "−"), beyond(to, who.Show(to), from, "+")))
}

// sectionsByKey is like [sections], and puts the old and the new line of a setting together.
func sectionsByKey(lines []line) []section {
	slices.SortStableFunc(lines, func(a, b line) int { return cmp.Compare(a.Key, b.Key) })
	return sections(lines)
}

// beyond returns the settings of j that other lacks, with the values of visible. That is j with some values hidden.
func beyond(j, visible, other api.Job, sign string) (lines []line) {
	common := map[setting]bool{}
	for _, s := range settingsOf(other) {
		common[s] = true
	}
	shown := settingsOf(visible)
	for i, s := range settingsOf(j) {
		if !common[s] {
			lines = append(lines, line{shown[i], sign})
		}
	}
	return lines
}

// sections groups lines by their fields.
func sections(lines []line) (all []section) {
	byField := map[string][]line{}
	for _, l := range lines {
		byField[l.Field] = append(byField[l.Field], l)
	}
	for _, field := range slices.Concat(firstFields, slices.Sorted(maps.Keys(byField))) {
		if lines := byField[field]; lines != nil {
			all = append(all, section{head(field), lines})
			delete(byField, field)
		}
	}
	return all
}

// head returns what the dashboard calls a field of a job.
func head(field string) string {
	return cmp.Or(heads[field], strings.ToUpper(field[:1])+strings.ReplaceAll(field[1:], "_", " "))
}

// fieldList names fields of a job as their sections do, in lower case. Paths of files, which releases list among them, stay as they are.
func fieldList(fields []string) string {
	words := slices.Clone(fields)
	for i, field := range words {
		words[i] = cmp.Or(strings.ToLower(heads[field]), field)
	}
	return strings.Join(words, ", ")
}

// settingsOf returns all lines of the specification of j.
func settingsOf(j api.Job) (all []setting) {
	var fields map[string]any
	b, err := json.Marshal(j.Spec())
	if err == nil {
		d := json.NewDecoder(bytes.NewReader(b))
		d.UseNumber()
		err = d.Decode(&fields)
	}
	if err != nil {
		panic(err) // cannot happen: all fields can be encoded
	}
	for _, field := range slices.Sorted(maps.Keys(fields)) {
		if value := fields[field]; value != "" {
			all = appendSettings(all, setting{Field: field}, value)
		}
	}
	return all
}

// appendSettings appends the lines for value, which is the part of a specification at that field and key.
func appendSettings(all []setting, at setting, value any) []setting {
	below := func(key string) setting { return setting{Field: at.Field, Key: strings.TrimSpace(at.Key + " " + key)} }
	switch v := value.(type) {
	case nil:
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			all = appendSettings(all, below(key), v[key])
		}
	case []any:
		var words []string
		for i, one := range v {
			object, isObject := one.(map[string]any)
			_, described := items[at.Field]
			switch {
			case !isObject:
				words = append(words, quote(fmt.Sprint(one)))
			case described:
				all = append(all, itemSetting(at.Field, object))
			default:
				all = appendSettings(all, below(strconv.Itoa(i+1)), object)
			}
		}
		if words != nil {
			all = append(all, setting{at.Field, at.Key, strings.Join(words, " ")})
		}
	case json.Number:
		all = append(all, setting{at.Field, at.Key, numberText(cmp.Or(at.Key, at.Field), v)})
	default:
		all = append(all, setting{at.Field, at.Key, fmt.Sprint(v)})
	}
	return all
}

// numberText returns the number of that JSON name as people write it. It rounds nothing, since lines are compared.
func numberText(name string, number json.Number) string {
	n, err := number.Int64()
	switch {
	case err != nil || n == 0:
	case name == "mode":
		return fmt.Sprintf("%#o", n)
	case (name == "memory" || name == "shm_size") && n%(1<<20) == 0:
		return fmt.Sprintf("%d MiB", n>>20)
	}
	return number.String()
}

// itemSetting returns the line for an object in one of the lists that items describes.
func itemSetting(field string, object map[string]any) setting {
	item := items[field]
	s := setting{Field: field}
	for _, name := range item.key {
		if part, ok := object[name]; ok {
			s.Key += fmt.Sprint(part)
			delete(object, name)
		}
	}
	var parts []string
	if main, ok := object[item.main]; ok {
		parts = append(parts, fmt.Sprint(main))
		delete(object, item.main)
	}
	for _, member := range appendSettings(nil, setting{}, object) {
		if member.Value != "" && member.Value != "false" {
			parts = append(parts, member.Key+"="+member.Value)
		}
	}
	s.Value = strings.Join(parts, ", ")
	return s
}

// quote writes a word for a shell.
func quote(word string) string {
	if word != "" && !strings.ContainsAny(word, " \t\n'\"\\$&|;<>()*?#`") {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
