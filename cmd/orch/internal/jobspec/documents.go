package jobspec

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/jobfile"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/text"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// readOnlyFields are the JSON names of the fields that the cluster sets, and that [rest.DecodeJob] skips.
var readOnlyFields = []string{
	"id", "generation", "etag", "template_hash", "created_at", "updated_at", "coordinator", "status", "rolled_back",
	"durability", "plan", "warnings",
}

// A document is one job in a file: a YAML document, a JSON object, or an item of a JSON list.
type document struct {
	jobfile.File
	source string // the file's name in messages, with the position in a JSON list of several jobs
	place  string // source, with the first line if the file has several YAML documents
}

// readDocuments returns the jobs in the named file, which are at least one. The name - is the standard input.
func readDocuments(name string, stdin io.Reader) ([]document, error) {
	read := text.ReadFile
	if name == "-" {
		name = "standard input"
		read = func(string) (string, error) { return text.Read(stdin) }
	}
	saved, err := read(name)
	if errors.Is(err, syscall.EISDIR) {
		return nil, &exit.UsageError{
			Text: name + " is a directory", Hint: "to apply its files, run: orch apply -f " + filepath.Join(name, "*.yaml"),
		}
	}
	if err != nil {
		return nil, exit.Usagef("%s: %s", name, err)
	}

	// A JSON list is what orch inspect prints.
	var list []json.RawMessage
	if json.Unmarshal([]byte(saved), &list) != nil || list == nil {
		list = []json.RawMessage{[]byte(saved)}
	}
	if len(list) == 0 {
		return nil, exit.Usagef("%s: the list of jobs is empty", name)
	}

	var all []document
	for i, item := range list {
		source := name
		if len(list) > 1 {
			source = fmt.Sprintf("%s, item %d", name, i+1)
		}
		files, err := jobfile.ParseAll(item)
		if err != nil {
			return nil, exit.Usagef("%s: %s", source, err)
		}

		for _, file := range files {
			d := document{File: file, source: source, place: source}
			if len(files) > 1 {
				d.place = fmt.Sprintf("%s, line %d", source, file.Line)
			}
			all = append(all, d)
		}
	}
	return all, nil
}

// decode decodes d into job.
func (d document) decode(job *api.Job) error {
	if err := d.Locate(rest.DecodeJob(d.JSON, job)); err != nil {
		return exit.Usagef("%s: %s", d.source, err)
	}
	return nil
}

// fields returns the top-level fields that d sets.
func (d document) fields() map[string]any {
	var fields map[string]any
	_ = json.Unmarshal(d.JSON, &fields) // decode reports malformed JSON
	maps.DeleteFunc(fields, func(_ string, value any) bool { return value == nil })
	return fields
}

// warnings returns a line for each part of d that is doubtful or ignored. The caller uses the read-only fields in used.
func (d document) warnings(used ...string) (lines []string) {
	for _, warning := range d.Warnings() {
		lines = append(lines, d.source+": "+warning)
	}

	fields := d.fields()
	ignored := slices.DeleteFunc(slices.Clone(readOnlyFields), func(name string) bool {
		return fields[name] == nil || slices.Contains(used, name)
	})
	if len(ignored) > 0 {
		lines = append(lines, fmt.Sprintf("%s: ignoring read-only fields: %s", d.place, strings.Join(ignored, ", ")))
	}

	copies, _ := fields["copies"].(float64)
	for _, name := range []string{"copy_every", "max_pause"} {
		if fields[name] != nil && copies == 0 {
			lines = append(lines, fmt.Sprintf("%s: ignoring %s, which needs the field copies in the same file", d.place, name))
		}
	}
	return lines
}

// missingImage returns the error for a job from d that needs an image and has none.
func (d document) missingImage(job api.Job) error {
	hint := "add a line such as image: nginx:1.27"
	if len(job.Command) > 0 {
		hint = "add an image; or to run the command without a container, add the line driver: process"
	}
	return &exit.UsageError{Text: d.place + ": missing image", Hint: hint}
}

// A FileJob is a valid job from a file of orch apply.
type FileJob struct {
	Job         api.Job
	Place       string // where the job is in its file, for messages
	ETag        string // of the version that the file was saved from, or ""
	NamesCopies bool   // the file sets copies, even if to 0
	Warnings    []string
}

// ReadJobs reads and validates all jobs in the named files. It returns an error for each file or job that is wrong.
func ReadJobs(names []string, stdin io.Reader) (jobs []FileJob, errs []error) {
	places := map[string]string{} // by the name of the job
	for _, name := range names {
		documents, err := readDocuments(name, stdin)
		if err != nil {
			errs = append(errs, err)
		}

		for _, d := range documents {
			job, err := d.namedJob()
			if first := places[job.Name]; err == nil && first != "" {
				err = exit.Usagef("job %s is defined twice: in %s and in %s", job.Name, first, d.place)
			}
			if err != nil {
				errs = append(errs, err)
				continue
			}

			places[job.Name] = d.place
			fields := d.fields()
			etag, _ := fields["etag"].(string)
			jobs = append(jobs, FileJob{
				Job: job, Place: d.place, ETag: etag, NamesCopies: fields["copies"] != nil, Warnings: d.warnings("etag"),
			})
		}
	}
	return jobs, errs
}

// namedJob returns the job in d, which has to be complete and valid.
func (d document) namedJob() (api.Job, error) {
	job := api.NewJob()
	if err := d.decode(&job); err != nil {
		return job, err
	}

	switch {
	case job.Name == "":
		return job, &exit.UsageError{
			Text: d.place + ": missing name", Hint: "orch apply finds the job by its name: add a line such as name: web",
		}
	case job.OnlyRoutes():
		job.Replicas = 0
	case job.Driver == "docker" && job.Image == "":
		return job, d.missingImage(job)
	}

	if err := d.validate(job); err != nil {
		return job, fmt.Errorf("%s: %w", d.place, err)
	}
	return job, nil
}
