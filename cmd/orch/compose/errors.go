package compose

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api/yamltext"
)

// located matches the errors of compose-go that name a key. The first group is the path of the key, and the second one the
// message.
var located = []*regexp.Regexp{
	regexp.MustCompile(`^validating .+?: ([^ ]*) (.+)$`),
	regexp.MustCompile(`^error while interpolating ([^ ]+): failed to cast to expected type: (.+)$`),
	regexp.MustCompile(`^error while interpolating ([^ ]+?)(?:\.?\[\])?: (required variable .+)$`),
	regexp.MustCompile(`^invalid interpolation format for ([^ ]+)\. (.+)$`),
	regexp.MustCompile(`^'([^ ']+)' (.+)$`),
	regexp.MustCompile(`^((?:services|volumes|networks|configs|secrets)\.[^ :]+): (.+)$`),
	regexp.MustCompile(`^((?:services|jobs)\.[^ :]+) (refers to .+)$`),
	regexp.MustCompile(`^(service "?[^ "]+"?) (.+)$`),
}

// dottedPath turns the spellings of a key in compose-go's errors into one with only dots, such as services.web.env_file.0.
var dottedPath = strings.NewReplacer(`service "`, "services.", "service ", "services.", `"`, "", ".[]", "", ".[", ".", "[", ".", "]", "")

const noSuchKey = "unknown key"

// plainer lists messages of compose-go, each with the plainer text that users get in its place.
var plainer = []struct {
	text *regexp.Regexp
	with string
}{
	{regexp.MustCompile(`^(additional properties .* not allowed|false schema)$`), noSuchKey},
	{regexp.MustCompile(`^.*strconv\.\w+: parsing (".*"): .*$`), "$1 is not a number"},
	{regexp.MustCompile(`^You may need to escape any \$ .*$`), "a literal $$ must be escaped as $$$$"},
	{regexp.MustCompile(`^must be a null$`), "must be a list or a string; quote values such as true or 5"},
	{regexp.MustCompile(`^must be a array$`), "must be a list"},
	{regexp.MustCompile(`^must be a string$`), "must be a string; quote values such as true or 5"},
	{regexp.MustCompile(`: invalid compose project$`), ""},
}

var (
	extraKey = regexp.MustCompile(`^additional properties '([^']+)'`)
	needed   = regexp.MustCompile(`^depends on undefined service "([^"]+)"`)
	notSet   = regexp.MustCompile(`^The "(.+)" variable is not set`)
	noEnv    = regexp.MustCompile(`^env file (.+) not found: `)
)

// explain adds to an error of compose-go what its text does not say: the file, the line, and what to do.
func (p *Project) explain(err error, names []string) error {
	for _, name := range slices.Concat(names, sorted(p.others)) {
		if _, syntax := p.documents(name); syntax != nil && strings.Contains(err.Error(), "yaml: ") {
			return syntax
		}
	}
	for _, f := range p.allDocuments(names) {
		if f.isJob() {
			return fmt.Errorf("%s is a job file, not a Compose file. To apply it: orch apply -f FILE", f.name)
		}
	}

	var causes []error
	for _, name := range names {
		if f, err := readFile(name); err == nil {
			p.files = append(p.files, f)
			content, _ := readRegular(name) // readFile has read it
			if err := yamltext.FindNoBreakSpace(string(content)); err != nil {
				causes = append(causes, inFile(f.name, err))
			}
		}
	}
	text := strings.TrimPrefix(err.Error(), "decoding failed due to the following error(s):\n\n")
	text = strings.ReplaceAll(text, ".\nYou may", ". You may")
	lines := strings.Split(strings.ReplaceAll(text, "another $.\n", "another $. "), "\n")
	for i, line := range lines {
		lines[i] = p.locate(line)
	}
	return errors.Join(append(causes, errors.New(strings.Join(slices.Compact(lines), "\n")))...)
}

// locate returns an error of compose-go with its place in the files, if that can be found.
func (p *Project) locate(text string) string {
	var path []string
	for _, l := range located {
		if m := l.FindStringSubmatch(text); m != nil {
			key := dottedPath.Replace(m[1])
			path = strings.Split(strings.TrimPrefix(key, "."), ".")
			text = m[2]
			break
		}
	}
	if m := noEnv.FindStringSubmatch(text); m != nil {
		text = "file not found: " + shorten(m[1])
		if how := fromExample(m[1]); how != "" {
			text += ": " + how
		}
	}
	if text == "project name must not be empty" {
		text = "the project name must contain a letter (a-z) or digit: add name: shop at the top of the file, or use -p shop"
	}
	if path == nil && strings.HasPrefix(text, "invalid ") { // a port or a volume, which an empty variable often breaks
		return text + p.unset(nil)
	}
	if path == nil {
		return text
	}
	if m := extraKey.FindStringSubmatch(text); m != nil {
		path = append(path, m[1])
	}
	if path[0] == "" { // the whole file
		path = path[1:]
	}
	for _, t := range plainer {
		text = t.text.ReplaceAllString(text, t.with)
	}
	if text == noSuchKey {
		text += p.adviceOnKey(path)
	}
	if m := needed.FindStringSubmatch(text); m != nil {
		if profile := p.text([]string{"services", m[1], "profiles", "0"}); profile != "" {
			text = fmt.Sprintf("depends on %s, which requires --profile %s", m[1], profile)
		}
	}
	return Finding{Where: p.where(path), Key: strings.Join(path, "."), Text: text + p.unset(path)}.String()
}

// unset returns " (NAME is not set)" for each unset variable that the value at that path uses, to append to a message.
// Without a path, it names all unset variables.
func (p *Project) unset(path []string) string {
	var text strings.Builder
	for _, w := range p.Warnings {
		if m := notSet.FindStringSubmatch(w); m != nil && (path == nil || strings.Contains(p.text(path), m[1])) {
			fmt.Fprintf(&text, " (%s is not set)", m[1])
		}
	}
	return text.String()
}
