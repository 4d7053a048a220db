package jobspec

import (
	"encoding/json"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/jobfile"
	"github.com/exitae337/orchestergo/api/rest"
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
