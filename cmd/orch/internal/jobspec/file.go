package jobspec

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/yamltext"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// readFile applies -f: it decodes the last of the named JSON or YAML files into job. The name - is the standard input, and "" is no file.
func (f *Flags) readFile(job *api.Job, names []string) error {
	name := names[len(names)-1]
	for _, other := range filled(names) {
		if other != name {
			f.warn("-f "+other, "ignored, because orch run reads only the last file. For several files, use: orch apply -f FILE -f FILE")
		}
	}
	if name == "" {
		return nil
	}

	documents, err := readDocuments(name, f.Stdin)
	if err != nil {
		return err
	}
	word := f.ShellWord(name)
	if len(documents) > 1 {
		return &exit.UsageError{
			Text: fmt.Sprintf("the file has %d jobs, but orch run creates only one", len(documents)),
			Hint: "to create or update all of them, run: orch apply -f " + word,
		}
	}

	f.file, f.fileWord = documents[0], word
	if err := f.file.decode(job); err != nil {
		return err
	}
	f.warnings = append(f.warnings, f.file.warnings()...)
	return nil
}

// ApplyHint returns how to update an existing job to the one that [Flags.Job] has made from a file, or "" if there is no file.
func (f *Flags) ApplyHint(job api.Job) string {
	if f.fileWord == "" {
		return ""
	}

	saved, _ := f.file.namedJob() // the flags may supply what the file lacks
	if len(saved.Differs(job)) > 0 {
		return "to update the existing job, move the settings from the command line to the file, and run: orch apply -f " + f.fileWord
	}
	return "to update the existing job, run: orch apply -f " + f.fileWord
}

// Validate validates job, and appends the lines of the invalid fields that come from a YAML file. It wraps the error of
// [api.Job.Validate], which -o json prints unchanged.
func (f *Flags) Validate(job api.Job) error { return f.file.validate(job) }

// validate is [Flags.Validate] for a job that was made from d, which may be the zero value.
func (d document) validate(job api.Job) error {
	err := job.Validate()
	saved := api.NewJob()
	if err == nil || rest.DecodeJob(d.JSON, &saved) != nil { // decoding fails if there is no file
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
		at, hasLine := errors.AsType[*yamltext.Error](d.Locate(&api.Error{Fields: []api.FieldError{field}}))
		if hasLine && slices.Contains(inFile, field) && !slices.Contains(overridden, name) {
			lines = append(lines, fmt.Sprintf("line %d for %s", at.Line, path))
		}
	}

	if len(lines) == 0 {
		return err
	}
	return fmt.Errorf("%w (see %s: %s)", err, d.source, strings.Join(slices.Compact(lines), ", "))
}

func invalidFields(err error) []api.FieldError {
	if invalid, ok := errors.AsType[*api.Error](err); ok {
		return invalid.Fields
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
