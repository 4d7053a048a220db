package jobspec

import (
	"fmt"
	"maps"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/text"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// setEnvFiles adds the variables in the files of --env-file to job. The files are read only
// once: they may be pipes, and orch update may have to change a job twice.
func (f *Flags) setEnvFiles(job *api.Job, names []string) error {
	if f.fromFiles == nil {
		variables, warnings, err := ReadEnvFiles(names, f.LookupEnv)
		if err != nil {
			return err
		}
		f.fromFiles = variables
		f.warnings = append(f.warnings, warnings...)
	}
	maps.Copy(job.Env, f.fromFiles)
	return nil
}

// setEnv adds the variables of -e to job.
func (f *Flags) setEnv(job *api.Job, words []string) error {
	for _, word := range words {
		if err := SetVariable(job.Env, word, f.LookupEnv); err != nil {
			return exit.Usagef("-e %s", err)
		}
	}
	return nil
}

// SetVariable sets in to what word says: K=V, or K whose value it takes from the environment.
// As with docker, a K that is not set there is left out.
func SetVariable(to map[string]string, word string, lookupEnv func(string) (string, bool)) error {
	key, value, ok := strings.Cut(word, "=")
	if key == "" {
		return fmt.Errorf("%q: the name is missing (K=V)", word)
	}
	if !ok {
		value, ok = lookupEnv(key)
	}
	if ok {
		to[key] = value
	}
	return nil
}

// ReadEnvFiles returns the variables in the files of --env-file. The format is that of docker run: one variable a line, taken as it is
// written, and lines of comment that begin with #. The warnings name the lines that a shell or Compose would read otherwise. Neither they
// nor the error, a usage error, quote a file, since it may have secrets.
func ReadEnvFiles(names []string, lookupEnv func(string) (string, bool)) (variables map[string]string, warnings []string, _ error) {
	variables = map[string]string{}
	for _, name := range names {
		doubts, err := readEnvFile(variables, name, lookupEnv)
		if err != nil {
			return nil, nil, exit.Usagef("--env-file %s: %s", name, err)
		}
		for _, doubt := range doubts {
			warnings = append(warnings, "--env-file "+name+": "+doubt)
		}
	}
	return variables, warnings, nil
}

// readEnvFile sets in to the variables of one file, and returns a sentence for each kind of doubtful line that it has.
func readEnvFile(to map[string]string, name string, lookupEnv func(string) (string, bool)) (doubts []string, _ error) {
	saved, err := text.ReadFile(name)
	if err != nil {
		return nil, err
	}
	var kinds []string
	lines := map[string][]int{}
	for i, line := range strings.Split(saved, "\n") {
		line = strings.TrimLeft(line, " \t")
		if line == "" || line[0] == '#' {
			continue
		}
		if SetVariable(to, line, lookupEnv) != nil {
			return nil, fmt.Errorf("line %d: the name is missing (K=V)", i+1)
		}
		for _, kind := range doubtsAbout(line) {
			if lines[kind] == nil {
				kinds = append(kinds, kind)
			}
			lines[kind] = append(lines[kind], i+1)
		}
	}
	for _, kind := range kinds {
		noun := "line "
		if len(lines[kind]) > 1 {
			noun = "lines "
		}
		doubts = append(doubts, noun+output.Shorten(output.Ranges(lines[kind]), 60)+": "+kind)
	}
	return doubts, nil
}

// doubtsAbout returns the ways in which a line of a file of variables probably gives something else than its author has meant.
func doubtsAbout(line string) (doubts []string) {
	name, value, hasValue := strings.Cut(line, "=")
	words := strings.Fields(name)
	bare := strings.TrimSpace(value)
	if !hasValue && strings.ContainsAny(name, " \t:\"'") {
		return []string{"missing =, so no variable is set: write K=V on one line"}
	}
	if len(words) > 1 && words[0] == "export" {
		doubts = append(doubts, "export becomes part of the name: write K=V without it")
		name = strings.TrimLeft(strings.TrimPrefix(name, "export"), " \t")
	}
	if name != strings.Join(strings.Fields(name), "") || bare != value {
		doubts = append(doubts, "spaces become part of the name or value: write K=V without them")
	}
	if strings.HasPrefix(bare, `"`) || strings.HasPrefix(bare, "'") {
		doubts = append(doubts, "quotes become part of the value, as with docker run: write K=V without them")
	}
	if strings.Contains(value, " #") || strings.Contains(value, "\t#") {
		doubts = append(doubts, "text after # becomes part of the value: put comments on a separate line")
	}
	if strings.Contains(value, "${") {
		doubts = append(doubts, "${...} is not expanded, and becomes part of the value")
	}
	return doubts
}
