package jobspec

import (
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// option is a row of [options] or [runOptions]: one flag, or several that set the same part of a job.
type option struct {
	names    []string                         // the long names of its flags; apply is called if one is given, or if there are none
	register func(f *Flags)                   // defines its flags
	apply    func(f *Flags, j *api.Job) error // changes the job as its flags say; errors are usage errors
}

// flagValue lists the types of values that a flag can have. A flag with a list can be given several times.
type flagValue interface {
	string | []string | bool | int | int64 | float64 | Seconds
}

// none is the default of a flag with a list.
var none []string

// flag returns the row for a flag whose value cannot be wrong, or is checked by [api.Job.Validate]. Name is "user" or, with a
// shorthand, "user,u". The default def gives the flag its type, and shows in the help; set is called only if the flag is given.
func flag[T flagValue](name string, def T, help string, set func(j *api.Job, value T)) option {
	return parsedFlag(name, def, help, func(_ *Flags, j *api.Job, value T) error {
		set(j, value)
		return nil
	})
}

// parsedFlag is like [flag], but its setter can fail, warn, and read other flags.
func parsedFlag[T flagValue](name string, def T, help string, set func(f *Flags, j *api.Job, value T) error) option {
	o := member(name, def, help)
	o.apply = func(f *Flags, j *api.Job) error { return set(f, j, valueOf[T](f, o.names[0])) }
	return o
}

// together returns one row for flags that set the same part of a job. Set is called once if any of them is given, and reads them
// with [valueOf].
func together(set func(f *Flags, j *api.Job) error, members ...option) option {
	o := option{apply: set, register: func(f *Flags) {
		for _, m := range members {
			m.register(f)
		}
	}}
	for _, m := range members {
		o.names = append(o.names, m.names...)
	}
	return o
}

// member returns a flag without a setter, for [together]. The arguments are those of [flag].
func member[T flagValue](name string, def T, help string) option {
	name, short, _ := strings.Cut(name, ",")
	return option{names: []string{name}, register: func(f *Flags) { f.define(name, short, help, new(def)) }}
}

// valueOf returns the value of the flag with that long name, or its default. It panics unless there is such a flag of the type T.
func valueOf[T flagValue](f *Flags, name string) T { return *f.values[name].(*T) }

// register returns the flags of the rows, with their default values.
func (f *Flags) register(rows []option) []Definition {
	f.values = map[string]any{}
	for _, o := range rows {
		o.register(f)
	}
	return f.defined
}

func (f *Flags) define(name, short, help string, value any) {
	f.values[name] = value
	f.defined = append(f.defined, Definition{Name: name, Short: short, Help: help, Value: value})
}

// apply changes job by each of the rows whose flags are given, in their order. It stops at the first error.
func (f *Flags) apply(rows []option, job *api.Job) error {
	for _, o := range rows {
		if len(o.names) > 0 && !slices.ContainsFunc(o.names, f.Given) {
			continue
		}
		if err := o.apply(f, job); err != nil {
			return err
		}
	}
	return nil
}

// amount returns the setter for a flag whose text parse turns into an amount, such as of memory. Name is for the error.
func amount[T any](name string, parse func(string) (T, error), set func(*api.Job, T)) func(*Flags, *api.Job, string) error {
	return func(_ *Flags, j *api.Job, text string) error {
		v, err := parse(text)
		if err != nil {
			return exit.Usagef("--%s: %s", name, err)
		}
		set(j, v)
		return nil
	}
}

// parseAll replaces *to with what parse makes of words, the values of a flag, if there are any. Name is the flag as errors show
// it, such as "-p".
func parseAll[T any](name string, words []string, parse func(string) (T, error), to *[]T) error {
	if len(words) > 0 {
		*to = nil
	}
	for _, word := range words {
		v, err := parse(word)
		if err != nil {
			return exit.Usagef("%s %q: %s", name, word, err)
		}
		*to = append(*to, v)
	}
	return nil
}

// filled returns the values of a flag that are not empty, so that one empty value empties a list of the job.
func filled(words []string) []string {
	return slices.DeleteFunc(slices.Clone(words), func(word string) bool { return word == "" })
}
