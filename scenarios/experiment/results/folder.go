package results

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/exitae337/orchestergo/scenarios/experiment"
)

// These files in the folder of a result have the raw data, from which all reports can be made again.
const (
	aboutFile    = "about.json"
	eventsFile   = "events.jsonl"
	ScenarioFile = "scenario.yaml"
)

// Create makes the folder of a result that has no runs yet. It must not exist.
func (r *Result) Create(dir string) error {
	r.Rules = currentRules
	if err := r.Owner.mkdir(dir); err != nil {
		return err
	}
	if err := r.Owner.write(filepath.Join(dir, ScenarioFile), os.O_TRUNC, text(r.File.Text)); err != nil {
		return err
	}
	return r.writeAbout(dir)
}

// text returns a function that writes s.
func text(s string) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := io.WriteString(w, s)
		return err
	}
}

// writeAbout replaces about.json in one step, so that the finished runs stay readable if the program is killed.
func (r *Result) writeAbout(dir string) error {
	b, err := json.MarshalIndent(r.About, "", "  ")
	if err != nil {
		return err
	}

	next := filepath.Join(dir, ".new-"+aboutFile)
	if err := r.Owner.write(next, os.O_TRUNC, text(string(b)+"\n")); err != nil {
		return err
	}
	return os.Rename(next, filepath.Join(dir, aboutFile))
}

// Add adds a run to the result and to its folder.
func (r *Result) Add(dir string, run Run) error {
	r.measure(&run)
	r.Runs = append(r.Runs, run)

	err := r.Owner.write(filepath.Join(dir, eventsFile), os.O_APPEND, func(f io.Writer) (err error) {
		w := bufio.NewWriter(f)
		enc := json.NewEncoder(w)
		enc.SetEscapeHTML(false)
		for _, e := range run.Events {
			e.Run = run.Number
			err = errors.Join(err, enc.Encode(e))
		}
		return errors.Join(err, w.Flush())
	})
	if err != nil {
		return err
	}
	return r.writeAbout(dir)
}

// Read reads a result from its folder. The error names the file that is missing or wrong.
func Read(dir string) (*Result, error) {
	for name, limit := range map[string]int64{aboutFile: 64 << 20, ScenarioFile: 64 << 20, eventsFile: 1 << 30} {
		if info, err := os.Stat(filepath.Join(dir, name)); err == nil && info.Size() > limit {
			return nil, fmt.Errorf("%s is larger than the limit of %d MiB", filepath.Join(dir, name), limit>>20)
		}
	}
	r := &Result{}
	b, err := os.ReadFile(filepath.Join(dir, aboutFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s is not a results directory: %s not found", dir, aboutFile)
	}
	if err == nil {
		err = json.Unmarshal(b, &r.About)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", filepath.Join(dir, aboutFile), err)
	}
	name := filepath.Join(dir, ScenarioFile)
	b, err = os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	r.File, err = experiment.Parse(name, string(b))
	if err != nil {
		return nil, err
	}
	r.File.Nodes = r.Nodes
	if err := r.File.Check(); err != nil {
		return nil, fmt.Errorf("read %s: %w", filepath.Join(dir, aboutFile), err)
	}
	return r, r.readEvents(filepath.Join(dir, eventsFile))
}

func (r *Result) readEvents(name string) error {
	f, err := os.Open(name)
	if errors.Is(err, fs.ErrNotExist) && len(r.Runs) == 0 {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	runs := map[int]*Run{}
	for i := range r.Runs {
		runs[r.Runs[i].Number] = &r.Runs[i]
	}
	for dec := json.NewDecoder(bufio.NewReader(f)); ; {
		var e Event
		err := dec.Decode(&e)
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) { // the program was killed in a run that does not count
			break
		}
		if err != nil {
			return fmt.Errorf("read %s: %w", name, err)
		}
		if run := runs[e.Run]; run != nil {
			run.Events = append(run.Events, e)
		}
	}
	for _, run := range runs {
		if !slices.ContainsFunc(run.Events, func(e Event) bool { return e.What == LabEnd }) {
			return fmt.Errorf("read %s: the events of run %d are missing", name, run.Number)
		}
		Sort(run.Events)
		r.measure(run)
	}
	return nil
}

// WriteReports writes the reports (CSV, LaTeX, Markdown, SVG and HTML) into dir, and replaces those that are there. The result must
// have a run.
func (r *Result) WriteReports(dir string) error {
	for name, write := range map[string]func(io.Writer) error{
		"runs.csv": r.WriteCSV, "samples.csv": r.writeSamples, "tasks.csv": r.writeTasks,
		"table.tex": text(r.TeX()), "README.md": text(r.Readme()),
		"figure.svg": text(r.Figure()), "report.html": r.WritePage,
	} {
		if err := r.Owner.write(filepath.Join(dir, name), os.O_TRUNC, write); err != nil {
			return err
		}
	}
	return nil
}
