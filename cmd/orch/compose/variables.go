package compose

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/cli"
	"github.com/compose-spec/compose-go/v2/dotenv"
	"github.com/compose-spec/compose-go/v2/template"
	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v4"

	"github.com/exitae337/orchestergo/api/text"
)

// A file of variables is decoded once. Its comments can have any bytes, as in docker compose, but a garbled value is refused, in .env
// only if it is used. No message repeats a value.

// changesValues ends each warning whose advice changes what containers get.
const changesValues = "Fixing this changes the deployed value: if it is a database password, change it in the database too"

// decodedFormat begins the names of the formats of env_file under which compose-go calls [Project.readVariables].
const decodedFormat = "decoded "

// A varFile is a file of variables or labels.
type varFile struct {
	name    string
	format  string // of env_file; "" is that of .env
	content string // decoded
	notText error  // see [text.Decode]

	isDotEnv bool // its variables reach a service only if a file refers to them
}

// parse adds the variables of f to vars, within the limit of e. Its errors are for the user.
func (f varFile) parse(e *expansion, vars map[string]string, lookup dotenv.LookupFn) error {
	// compose-go would take the file's own variables from vars, where they are not counted.
	withOwn := func(name string) (string, bool) {
		if value, ok := lookup(name); ok {
			return value, true
		}
		value, ok := vars[name]
		return value, ok
	}

	earlier := maps.Clone(vars)
	err := dotenv.ParseWithFormat(strings.NewReader(f.content), f.name, vars, e.count(withOwn), f.format)
	switch {
	case e.err() != nil:
		return fmt.Errorf("%s: %w", shorten(f.name), errExpansion)
	case err != nil:
		return f.explain(err)
	case f.notText == nil:
		return nil
	}

	for _, name := range sorted(vars) {
		old, existed := earlier[name]
		if isOwn := !existed || old != vars[name]; !isOwn || !text.IsGarbled(name+vars[name]) {
			continue
		}

		err := fmt.Errorf("%s: the variable %.80q is %w", shorten(f.name), name, text.ErrEncoding)
		if !f.isDotEnv || text.IsGarbled(name) || strings.HasPrefix(name, "COMPOSE_") {
			return err
		}
		e.garbled[name] = err
	}
	return nil
}

// checkGarbled fails if a garbled variable of .env was interpolated, or if one of the named Compose files passes it on by its name.
func (p *Project) checkGarbled(files []string) error {
	e := &p.expansion
	if len(e.garbled) == 0 {
		return nil
	}

	var visit func(*yaml.Node)
	visit = func(n *yaml.Node) {
		e.garbledUse = cmp.Or(e.garbledUse, e.garbled[n.Value])
		for _, child := range n.Content {
			visit(child)
		}
	}
	for _, f := range p.allDocuments(slices.Concat(files, sorted(p.others))) {
		visit(f.root)
	}
	return e.garbledUse
}

// at returns the name of f with the line of the byte at that offset, or only the name if the offset is negative.
func (f varFile) at(offset int) string {
	if offset < 0 {
		return shorten(f.name)
	}
	return fmt.Sprintf("%s:%d", shorten(f.name), 1+strings.Count(f.content[:offset], "\n"))
}

// readVariables adds to vars those in the file f, whose content it reads from r.
func (p *Project) readVariables(r io.Reader, f varFile, vars map[string]string, lookup dotenv.LookupFn) error {
	saved, err := readLimited(r, shorten(f.name))
	if err != nil {
		return err
	}

	f.content, f.notText = text.Decode(saved)
	before := len(p.Warnings)
	err = f.parse(&p.expansion, vars, lookup)
	p.concealValues(f, before)
	return err
}

// concealValues rewords the warnings from that index on, which have come from parsing f, if they name an unset variable that f writes
// without braces: that is mostly the end of a password with a $ in it.
func (p *Project) concealValues(f varFile, from int) {
	added := slices.Clone(p.Warnings[from:])
	p.Warnings = p.Warnings[:from]
	for _, warning := range added {
		if m := notSet.FindStringSubmatch(warning); m != nil {
			if offset := strings.Index(f.content, "$"+m[1]); offset >= 0 {
				warning = f.at(offset) + ": the word after $ is read as an unset variable and dropped; to keep it, " +
					"put the value in single quotes. " + changesValues
			}
		}
		p.warnOnce(warning)
	}
}

// checkVariables checks files that compose-go will read by itself, one after the other and with the variables of env. It fails if one is
// too large, also when expanded, cannot be parsed, or would be misread without decoding.
func (p *Project) checkVariables(names []string, env types.Mapping) error {
	vars := types.Mapping{}
	for _, name := range names {
		if err := p.checkVarFile(name, vars, env); err != nil {
			return err
		}
	}
	return nil
}

// checkVarFile is checkVariables for one file, whose variables it adds to vars. It leaves alone a pipe, which can be read only once, and
// a file that is missing.
func (p *Project) checkVarFile(name string, vars, env types.Mapping) error {
	if !isRegular(name) {
		return checkNoDevice(name)
	}
	saved, err := readRegular(name)
	if err != nil {
		return err
	}

	parse := func(f varFile, e *expansion, vars types.Mapping) error {
		return f.parse(e, vars, func(name string) (string, bool) {
			return cmp.Or(env[name], vars[name]), true // compose-go warns of variables that are not set
		})
	}

	// compose-go itself handles CRLF, and the byte-order mark of UTF-8.
	undecoded := varFile{name: name, content: strings.ReplaceAll(string(saved), "\r\n", "\n")}
	undecodedVars := vars.Clone()
	undecodedErr := parse(undecoded, new(p.expansion), undecodedVars)

	decoded := varFile{name: name}
	decoded.content, decoded.notText = text.Decode(saved)
	if err := parse(decoded, &p.expansion, vars); err != nil {
		return err
	}
	if undecodedErr != nil || !maps.Equal(undecodedVars, vars) {
		return fmt.Errorf("%s: save the file as UTF-8, with LF or CRLF line endings", shorten(name))
	}
	return nil
}

// These match errors of compose-go about a file of variables. The last group is the line, or the text that the error is about.
var (
	badName   = regexp.MustCompile(`line (\d+): (?:unexpected character|key cannot contain)`)
	openQuote = regexp.MustCompile(`line \d+: unterminated quoted value (.*)$`)
)

// explain returns an error of compose-go about f with the line, and without the text of that line.
func (f varFile) explain(err error) error {
	at := func(part string) string { return f.at(strings.LastIndex(f.content, part)) }
	if invalid, ok := errors.AsType[*template.InvalidTemplateError](err); ok {
		return fmt.Errorf("%s: escape a literal $ as $$, or put the value in single quotes", at(invalid.Template))
	}
	if m := openQuote.FindStringSubmatch(err.Error()); m != nil {
		return fmt.Errorf("%s: the value has no closing quote", at(m[1]))
	}
	if m := badName.FindStringSubmatch(err.Error()); m != nil {
		wrongName := fmt.Errorf("%s:%s: expected NAME=VALUE or a # comment; names consist of letters, digits and _", shorten(f.name), m[1])
		if f.notText != nil {
			return errors.Join(inFile(shorten(f.name), f.notText), wrongName)
		}
		return wrongName
	}
	return err
}

// withDotEnv is an option of compose-go that does what [cli.WithDotEnv] does, but with [Project.readVariables].
func (p *Project) withDotEnv(o *cli.ProjectOptions) error {
	vars := types.Mapping{}
	lookup := func(name string) (string, bool) {
		if value, ok := o.Environment[name]; ok {
			return value, true
		}
		return vars.Resolve(name)
	}
	for _, name := range o.EnvFiles {
		r, err := os.Open(name)
		if errors.Is(err, os.ErrNotExist) {
			return fmt.Errorf("env file %s not found: %w", name, err)
		}
		if err != nil {
			return err
		}
		err = p.readVariables(r, varFile{name: name, isDotEnv: true}, vars, lookup)
		_ = r.Close() // it was only read
		if err != nil {
			return err
		}
	}
	o.Environment.Merge(vars)

	// The shell or a later file may have overridden a garbled value.
	maps.DeleteFunc(p.expansion.garbled, func(name string, _ error) bool { return !text.IsGarbled(o.Environment[name]) })
	return nil
}

// readEnvFiles gives the services the variables and labels from their env_file and label_file.
func (p *Project) readEnvFiles() error {
	dotenv.RegisterFormat("raw", readRaw)
	for _, spec := range p.containerSpecs() {
		if err := p.checkVariables(spec.LabelFiles, p.Environment); err != nil {
			return err
		}
		for i, f := range spec.EnvFiles {
			format := strings.TrimPrefix(f.Format, decodedFormat) // the schedules of a job share their list
			spec.EnvFiles[i].Format = decodedFormat + format
			dotenv.RegisterFormat(decodedFormat+format,
				func(r io.Reader, name string, vars map[string]string, lookup func(string) (string, bool)) error {
					return p.readVariables(r, varFile{name: name, format: format}, vars, lookup)
				})
		}
	}
	withVariables, err := p.WithServicesEnvironmentResolved(false)
	if err != nil {
		return err
	}
	p.Project = withVariables
	for _, spec := range p.containerSpecs() {
		for i, f := range spec.EnvFiles {
			spec.EnvFiles[i].Format = strings.TrimPrefix(f.Format, decodedFormat)
		}
	}
	p.Project, err = p.WithServicesLabelsResolved(false)
	return err
}

// containerSpecs returns those of the enabled services and of the steps of their pre_start. They share their lists with the project.
func (p *Project) containerSpecs() (specs []types.ContainerSpec) {
	for _, name := range p.ServiceNames() {
		s := p.Services[name]
		specs = append(specs, s.ContainerSpec)
		for _, step := range s.PreStart {
			specs = append(specs, step.ContainerSpec)
		}
	}
	return specs
}
