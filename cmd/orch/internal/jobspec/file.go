package jobspec

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/text"
)

// readFile applies -f: it decodes the JSON file of that name into job. The name - is the standard input, and "" is no file.
func (f *Flags) readFile(job *api.Job, name string) error {
	if name == "" {
		return nil
	}
	read := text.ReadFile
	if name == "-" {
		name = "standard input"
		read = func(string) (string, error) { return text.Read(f.Stdin) }
	}
	saved, err := read(name)
	if err == nil && strings.TrimSpace(saved) == "" {
		err = errors.New("it is empty")
	}
	if err == nil {
		err = rest.DecodeJob(unwrap(saved), job)
	}
	if err != nil {
		return exit.Usagef("%s: %s", name, err)
	}
	return nil
}

// unwrap returns the job in a list of one, which is what orch inspect prints. It leaves
// other texts as they are.
func unwrap(saved string) []byte {
	var list []json.RawMessage
	if err := json.Unmarshal([]byte(saved), &list); err != nil || len(list) != 1 {
		return []byte(saved)
	}
	return list[0]
}

// setEnvFiles adds the variables in the files of --env-file to job. The files are read only
// once: they may be pipes, and orch update may have to change a job twice.
func (f *Flags) setEnvFiles(job *api.Job, names []string) error {
	if f.fromFiles == nil {
		f.fromFiles = map[string]string{}
		for _, name := range names {
			if err := f.readEnvFile(name); err != nil {
				return exit.Usagef("--env-file %s: %s", name, err)
			}
		}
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

// readEnvFile adds the variables of a file to f.fromFiles. The format is that of docker: one variable a line, comments after #,
// and no meaning to quotes.
func (f *Flags) readEnvFile(name string) error {
	saved, err := text.ReadFile(name)
	if err != nil {
		return err
	}
	for i, line := range strings.Split(saved, "\n") {
		line = strings.TrimLeft(line, " \t")
		if line == "" || line[0] == '#' {
			continue
		}
		if err := SetVariable(f.fromFiles, line, f.LookupEnv); err != nil {
			return fmt.Errorf("line %d: %w", i+1, err)
		}
	}
	return nil
}

// setLabels adds the labels of -l to job.
func (*Flags) setLabels(job *api.Job, words []string) error {
	for _, word := range words {
		key, value, err := api.ParseLabel(word)
		if err != nil {
			return exit.Usagef("-l %q: %s", word, err)
		}
		job.Labels[key] = value
	}
	return nil
}
