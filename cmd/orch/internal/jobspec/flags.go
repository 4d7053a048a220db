// Package jobspec makes a job from a command line: from flags, a file, and the words
// after the flags. Each flag is a row of the table in options.go, with its help and its setter.
package jobspec

import (
	"cmp"
	"errors"
	"io"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// Flags are the flags that describe a job. Their errors are all usage errors.
type Flags struct {
	LookupEnv func(key string) (value string, ok bool)
	Stdin     io.Reader              // for the file "-"
	ShellWord func(string) string    // quotes the name of a file in hints
	Given     func(name string) bool // reports whether the user has given the flag with that long name

	defined   []Definition
	values    map[string]any    // a pointer to the value of each flag, by its long name
	fromFiles map[string]string // the variables of --env-file, once the files are read
	warnings  []string          // what Warnings returns
	file      document          // the job of -f, once it is read
	fileWord  string            // the name of its file, quoted for a shell; "" if there is none
}

// A Definition describes a flag to the parser of a command line.
type Definition struct {
	Name, Short string
	Help        string // "" hides the flag
	Value       any    // points to the default, which the parser replaces: a basic type, a list of strings, or a pflag.Value
}

// DefineAll returns the flags of orch run.
func (f *Flags) DefineAll() []Definition { return f.register(slices.Concat(runOptions, options)) }

// DefineChanges returns the flags for what can be changed in an existing job.
func (f *Flags) DefineChanges() []Definition { return f.register(options) }

// Name returns the value of --name.
func (f *Flags) Name() string { return valueOf[string](f, "name") }

// Job returns the job that the command line describes. Words are those after the
// flags. What no flag sets is as in the file of -f, or has its default.
func (f *Flags) Job(words []string) (api.Job, error) {
	job := api.NewJob()
	if err := f.apply(runOptions, &job); err != nil {
		return job, err
	}
	if valueOf[string](f, "schedule") != "" && !f.Given("type") {
		job.Type = api.BatchJob
	}
	switch {
	case len(words) == 0:
	case job.Driver == "process":
		job.Command = words
	default:
		job.Image, job.Digest = words[0], "" // a digest in the file was for the image there
		if len(words) > 1 {
			job.Command = words[1:]
		}
	}
	if err := f.checkProgram(job, words); err != nil {
		return job, err
	}
	if err := f.Change(&job); err != nil {
		return job, err
	}
	if job.OnlyRoutes() && !f.Given("replicas") {
		job.Replicas = 0
	}
	return job, nil
}

// onlyRoutes reports whether job, with the domains of the flags, needs no image. It is true if these are wrong, which Change reports.
func (f *Flags) onlyRoutes(job api.Job) bool {
	if f.Given("domain") && f.setDomains(&job, valueOf[[]string](f, "domain")) != nil {
		return true
	}
	return job.OnlyRoutes()
}

// checkProgram returns a usage error if job lacks its image or command, if --name is empty, or if words, the arguments after
// the flags, begin with a flag.
func (f *Flags) checkProgram(job api.Job, words []string) error {
	lacksImage := job.Driver == "docker" && job.Image == "" && !f.onlyRoutes(job)
	switch {
	case lacksImage && f.fileWord != "":
		return f.file.missingImage(job)
	case lacksImage:
		return exit.Usagef("missing image; usage: orch run [flags] IMAGE [CMD...]")
	case job.Driver == "process" && len(job.Command) == 0 && f.fileWord == "": // validation reports it for a file
		return exit.Usagef("missing command; usage: orch run --driver process [flags] -- CMD...")
	case f.Given("name") && job.Name == "":
		return exit.Usagef("--name is empty")
	case len(words) > 0 && strings.HasPrefix(words[0], "-"):
		return exit.Usagef("expected an image or command, got %q", words[0])
	}
	return nil
}

// Change sets in job what the flags of [Flags.DefineChanges] say.
func (f *Flags) Change(job *api.Job) error { return f.apply(options, job) }

// setSchedule applies --schedule. An empty schedule also removes the time zone.
func (*Flags) setSchedule(job *api.Job, schedule string) error {
	job.Schedule = schedule
	if schedule == "" {
		job.TimeZone = ""
	}
	return nil
}

// setAutoscale applies --autoscale. Settings that the flag omits keep their values.
func (*Flags) setAutoscale(job *api.Job, settings string) error {
	autoscale, err := job.Autoscale.With(settings)
	if err != nil {
		return exit.Usagef("--autoscale: %s", err)
	}
	job.Autoscale = autoscale
	return nil
}

// setRestart applies --restart, whose value is POLICY or on-failure:RESTARTS.
func (*Flags) setRestart(job *api.Job, restart string) error {
	job.MaxRestarts = 0
	if restart == "unless-stopped" { // a job that was stopped stays so with any policy
		job.Restart.Policy = "always"
		return nil
	}
	policy, attempts, counted := strings.Cut(restart, ":")
	job.Restart.Policy = policy
	if !counted {
		return nil
	}
	n, err := strconv.Atoi(attempts)
	if err != nil || n < 0 || policy != "on-failure" {
		return exit.Usagef("invalid --restart %q: must be one of always, on-failure, on-failure:N, no", restart)
	}
	job.Restart.Attempts = n
	job.MaxRestarts = n
	return nil
}

// DefaultName makes a name from what the job runs, and a random suffix.
func DefaultName(job api.Job, suffix string) string {
	base := path.Base(job.Image)
	if job.Driver == "process" && len(job.Command) > 0 {
		base = path.Base(job.Command[0])
	}
	base, _, _ = strings.Cut(base, "@")
	base, _, _ = strings.Cut(base, ":")
	base = strings.Map(func(r rune) rune {
		switch {
		case r >= 'a' && r <= 'z', r >= '0' && r <= '9', r == '-', r == '_':
			return r
		}
		return '-'
	}, strings.ToLower(base))
	base = strings.Trim(base[:min(len(base), 50)], "-_")
	return cmp.Or(base, "job") + "-" + suffix
}

// Seconds is the value of a flag for a duration: "1m30s", "1d", or "10" for seconds.
type Seconds time.Duration

// String returns the duration, or "" for 0, so that the help shows no default for it.
func (s *Seconds) String() string {
	if *s == 0 {
		return ""
	}
	return time.Duration(*s).String()
}

// Set implements pflag.Value.
func (s *Seconds) Set(text string) error {
	d, err := api.ParseDuration(text)
	if err != nil {
		return errors.New("expected a duration, such as 10s or 1m30s")
	}
	if d < 0 {
		return errors.New("must not be negative")
	}
	*s = Seconds(d)
	return nil
}

// Type names the value in help texts.
func (s *Seconds) Type() string { return "TIME" }
