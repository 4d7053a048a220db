package jobspec

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/jobfile"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/yamltext"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/text"
)

// readFile applies -f: it decodes the JSON or YAML file of that name into job. The name - is the standard input, and "" is no file.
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
	var file jobfile.File
	if err == nil {
		file, err = jobfile.Parse(unwrap(saved))
	}
	if err == nil {
		err = file.Locate(rest.DecodeJob(file.JSON, job))
	}
	if err != nil {
		return exit.Usagef("%s: %s", name, err)
	}
	f.file, f.fileName = file, name
	return nil
}

// Validate validates job, and appends the lines of the invalid fields that come from a YAML file. It wraps the error of
// [api.Job.Validate], which -o json prints unchanged.
func (f *Flags) Validate(job api.Job) error {
	err := job.Validate()
	saved := api.NewJob()
	if err == nil || rest.DecodeJob(f.file.JSON, &saved) != nil { // decoding fails if there is no file
		return err
	}
	if _, failed := json.Marshal(job); failed != nil { // a flag has set NaN, which Differs cannot compare
		return err
	}

	// The file is at fault if it has the same error by itself, and the command line has not changed the field.
	inFile, overridden := invalidFields(saved.Validate()), job.Differs(saved)
	var lines []string
	for _, field := range invalidFields(err) {
		path := strings.TrimPrefix(field.Pointer, "#/")
		name, _, _ := strings.Cut(path, "/")
		at, hasLine := errors.AsType[*yamltext.Error](f.file.Locate(&api.Error{Fields: []api.FieldError{field}}))
		if hasLine && slices.Contains(inFile, field) && !slices.Contains(overridden, name) {
			lines = append(lines, fmt.Sprintf("line %d for %s", at.Line, path))
		}
	}

	if len(lines) == 0 {
		return err
	}
	return fmt.Errorf("%w (see %s: %s)", err, f.fileName, strings.Join(slices.Compact(lines), ", "))
}

func invalidFields(err error) []api.FieldError {
	if invalid, ok := errors.AsType[*api.Error](err); ok {
		return invalid.Fields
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
