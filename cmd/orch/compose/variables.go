package compose

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/compose-spec/compose-go/v2/cli"
	"github.com/compose-spec/compose-go/v2/dotenv"
	"github.com/compose-spec/compose-go/v2/template"
	"github.com/compose-spec/compose-go/v2/types"

	"github.com/exitae337/orchestergo/cmd/orch/internal/text"
)

// A file of variables that compose-go can parse as it is gives the values that docker compose gives, even if they are garbled: one may be
// the password of a running database. Only a file that it cannot parse is decoded first. No message repeats a value.

// changesValues ends each warning whose advice changes what containers get.
const changesValues = "Fixing this changes the deployed value: if it is a database password, change it in the database too"

// decodedFormat begins the names of the formats of env_file under which compose-go calls [Project.readVariables].
const decodedFormat = "decoded "

// A varFile is a file of variables or labels.
type varFile struct {
	name    string
	format  string // of env_file; "" is that of .env
	content []byte
}

// parse adds the variables of f to vars.
func (f varFile) parse(vars map[string]string, lookup dotenv.LookupFn) error {
	return dotenv.ParseWithFormat(bytes.NewReader(f.content), f.name, vars, lookup, f.format)
}

// try parses content in the format of f, as if every variable that it uses were set.
func (f varFile) try(content []byte) (map[string]string, error) {
	f.content = content
	vars := map[string]string{}
	err := f.parse(vars, func(string) (string, bool) { return "set", true })
	return vars, err
}

// readableAsIs reports whether compose-go can parse f without decoding. The format raw takes any bytes, but no variable can have those of
// UTF-16.
func (f varFile) readableAsIs() bool {
	_, err := f.try(f.content)
	isUTF16 := bytes.HasPrefix(f.content, []byte("\xff\xfe")) || bytes.HasPrefix(f.content, []byte("\xfe\xff"))
	return err == nil && !isUTF16
}

// readVariables adds to vars those in the file of that name and format, which it reads from r.
func (p *Project) readVariables(r io.Reader, name, format string, vars map[string]string, lookup dotenv.LookupFn) error {
	content, err := readLimited(r, shorten(name))
	if err != nil {
		return err
	}
	f := varFile{name, format, content}
	if f.readableAsIs() {
		p.warnOfForm(f)
	} else if decoded, err := text.Decode(f.content); err == nil {
		f.content = []byte(decoded)
	}

	before := len(p.Warnings)
	err = p.expansion.parse(f, vars, lookup)
	p.concealValues(f, before)
	return f.explain(err)
}

// concealValues rewords the warnings from that index on, which have come from parsing f, if they name an unset variable that f writes
// without braces: that is mostly the end of a password with a $ in it.
func (p *Project) concealValues(f varFile, from int) {
	added := slices.Clone(p.Warnings[from:])
	p.Warnings = p.Warnings[:from]
	for _, warning := range added {
		if m := notSet.FindStringSubmatch(warning); m != nil {
			if offset := bytes.Index(f.content, []byte("$"+m[1])); offset >= 0 {
				warning = fmt.Sprintf("%s:%d: the word after $ is read as an unset variable and dropped; to keep it, "+
					"put the value in single quotes. %s", shorten(f.name), lineAt(f.content, offset), changesValues)
			}
		}
		p.warnOnce(warning)
	}
}

// checkVariables warns of the form of files that compose-go will read by itself, one after the other and with the variables of env. It
// fails if one is too large, also when expanded, or cannot be parsed.
func (p *Project) checkVariables(names []string, env types.Mapping) error {
	vars := types.Mapping{}
	lookup := func(name string) (string, bool) {
		return cmp.Or(env[name], vars[name]), true // compose-go warns of variables that are not set
	}

	for _, name := range names {
		if err := p.checkVarFile(name, vars, lookup); err != nil {
			return err
		}
	}
	return nil
}

// checkVarFile is checkVariables for one file, whose variables it adds to vars. It leaves alone a pipe, which can be read only once, and
// a file that is missing.
func (p *Project) checkVarFile(name string, vars map[string]string, lookup dotenv.LookupFn) error {
	if !isRegular(name) {
		return checkNoDevice(name)
	}
	content, err := readRegular(name)
	if err != nil {
		return err
	}
	f := varFile{name: name, content: content}
	if f.readableAsIs() {
		p.warnOfForm(f)
		if err := p.expansion.parse(f, vars, lookup); errors.Is(err, errExpansion) {
			return err
		}
		return nil
	}
	if decoded, err := text.Decode(f.content); err == nil {
		f.content = []byte(decoded)
	}
	if _, err := f.try(f.content); err != nil {
		return f.explain(err)
	}
	return fmt.Errorf("%s: save the file as UTF-8, with LF or CRLF line endings", shorten(name))
}

var loneCR = regexp.MustCompile(`\r+([^\r\n]|$)`)

// warnOfForm warns where the encoding or the line ends of f give other variables than an editor shows.
func (p *Project) warnOfForm(f varFile) {
	at := func(offset int) string { return fmt.Sprintf("%s:%d", shorten(f.name), lineAt(f.content, offset)) }
	vars, _ := f.try(f.content) // the caller has tried
	differs := func(content []byte) bool {
		other, err := f.try(content)
		return err != nil || !maps.Equal(vars, other)
	}
	if rest, has := bytes.CutPrefix(f.content, []byte("\ufeff")); has && differs(rest) {
		p.warnOnce(at(0) + ": the byte-order mark becomes part of the first variable name: " +
			"save the file as UTF-8 without BOM. " + changesValues)
	}
	if cr := loneCR.FindIndex(f.content); cr != nil && differs(loneCR.ReplaceAll(f.content, []byte("\n$1"))) {
		p.warnOnce(at(cr[0]) + ": a CR alone does not end the line, so the variables after it are not set: " +
			"save the file with LF line endings. " + changesValues)
	}
	var garbled []string
	offset := 0
	for line := range bytes.Lines(f.content) {
		if f.garbles(line) {
			garbled = append(garbled, at(offset))
		}
		offset += len(line)
		if len(garbled) == maxPlaces {
			break
		}
	}
	if len(garbled) > 0 {
		p.warnOnce(strings.Join(garbled, ", ") + ": invalid UTF-8 (possibly Windows-1252), so letters such as ü are garbled: " +
			"save the file as UTF-8. " + changesValues)
	}
}

// maxPlaces is how many lines of a file one warning names.
const maxPlaces = 10

// garbles reports whether a line of f has bytes that are not UTF-8 outside of a comment.
func (f varFile) garbles(line []byte) bool {
	if utf8.Valid(line) {
		return false
	}
	vars, err := f.try(line)
	for name, value := range vars {
		if !utf8.ValidString(name + "=" + value) {
			return true
		}
	}
	return err != nil // the line is part of a value in quotes
}

// These match errors of compose-go about a file of variables. The last group is the line, or the text that the error is about.
var (
	badName   = regexp.MustCompile(`line (\d+): (?:unexpected character|key cannot contain)`)
	openQuote = regexp.MustCompile(`line \d+: unterminated quoted value (.*)$`)
)

// explain returns an error of compose-go about f with the line, and without the text of that line. It returns nil for nil.
func (f varFile) explain(err error) error {
	if err == nil {
		return nil
	}
	name := shorten(f.name)
	if _, notText := text.Decode(f.content); notText != nil && !f.readableAsIs() {
		return fmt.Errorf("%s: %w", name, notText)
	}
	at := func(part string) string {
		if i := bytes.LastIndex(f.content, []byte(part)); i >= 0 {
			return name + ":" + strconv.Itoa(lineAt(f.content, i))
		}
		return name
	}
	if invalid, ok := errors.AsType[*template.InvalidTemplateError](err); ok {
		return fmt.Errorf("%s: escape a literal $ as $$, or put the value in single quotes", at(invalid.Template))
	}
	if m := openQuote.FindStringSubmatch(err.Error()); m != nil {
		return fmt.Errorf("%s: the value has no closing quote", at(m[1]))
	}
	if m := badName.FindStringSubmatch(err.Error()); m != nil {
		return fmt.Errorf("%s:%s: expected NAME=VALUE or a # comment; names consist of letters, digits and _", name, m[1])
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
		err = p.readVariables(r, name, "", vars, lookup)
		_ = r.Close() // it was only read
		if err != nil {
			return err
		}
	}
	o.Environment.Merge(vars)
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
					return p.readVariables(r, name, format, vars, lookup)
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
