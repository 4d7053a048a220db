package output

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"reflect"
	"regexp"
	"strings"
	"text/template"
)

// tablePrefix at the start of a --format template asks for a table with headers, as with docker.
const tablePrefix = "table "

// parseTemplate parses the value of --format, in which \t and \n are a tab and a
// newline, as with docker.
func parseTemplate(text string) (*template.Template, error) {
	functions := template.FuncMap{
		"json": func(v any) (string, error) {
			b, err := Encode(v)
			return strings.TrimSpace(string(b)), err
		},
		"join":  func(list []string, by string) string { return strings.Join(list, by) },
		"upper": func(v any) string { return strings.ToUpper(fmt.Sprint(v)) },
		"lower": func(v any) string { return strings.ToLower(fmt.Sprint(v)) },
	}
	t, err := template.New("").Option("missingkey=zero").Funcs(functions).Parse(templateText(text))
	if err != nil {
		return nil, plainError(err, nil)
	}
	return t, nil
}

func templateText(format string) string {
	return strings.NewReplacer(`\t`, "\t", `\n`, "\n").Replace(strings.TrimPrefix(format, tablePrefix))
}

// CheckTemplate returns an error if text is not a template, or has a field that T
// does not have. If T is any, its fields are not known and not checked.
func CheckTemplate[T any](text string) error {
	t, err := parseTemplate(text)
	if err != nil || reflect.TypeFor[T]().Kind() == reflect.Interface {
		return err
	}
	var sample T
	fillPointers(reflect.ValueOf(&sample).Elem())
	if err := t.Execute(io.Discard, sample); err != nil && strings.Contains(err.Error(), noField) {
		return plainError(err, sample)
	}
	return nil
}

// printTemplate prints each item of l on a line of its own. In a table the tabs of
// the template separate the columns, and the fields' names are the header.
func printTemplate[T any](out io.Writer, format string, l List[T]) error {
	t, err := parseTemplate(format)
	if err != nil {
		return err
	}
	inTable := strings.HasPrefix(format, tablePrefix)
	table := &Table{}
	if inTable {
		table.Header = strings.Split(headers(templateText(format)), "\t")
	}
	for _, item := range l.Items {
		var b bytes.Buffer
		if err := t.Execute(&b, item.Value); err != nil {
			return fmt.Errorf("--format: %w", plainError(err, item.Value))
		}
		for line := range strings.SplitSeq(b.String(), "\n") {
			if inTable {
				table.Add(strings.Split(line, "\t")...)
			} else if _, err := fmt.Fprintln(out, CleanLine(line)); err != nil {
				return err
			}
		}
	}
	return printLines(out, table.Lines()) // the user has chosen the layout, so it is not fitted
}

var (
	action = regexp.MustCompile(`{{.*?}}`)
	field  = regexp.MustCompile(`\.([A-Za-z]\w*)`)
)

// headers replaces each action of a template with the name of its last field.
func headers(text string) string {
	return action.ReplaceAllStringFunc(text, func(action string) string {
		fields := field.FindAllStringSubmatch(action, -1)
		if len(fields) == 0 {
			return ""
		}
		return strings.ToUpper(fields[len(fields)-1][1])
	})
}

// position matches the position that package template puts before its error messages.
var position = regexp.MustCompile(`^template: [0-9:]+ (executing "" at <.*?>: )?`)

// noField is the text by which an error of package template shows that a field does not exist.
const noField = "can't evaluate field "

// plainError rewrites an error of package template for users: without positions
// and Go types, and with the fields that value, which was to be printed, has.
func plainError(err error, value any) error {
	_, after, ok := strings.Cut(err.Error(), noField)
	if !ok {
		return errors.New(position.ReplaceAllString(err.Error(), ""))
	}
	name, in, _ := strings.Cut(after, " in type ")
	t := reflect.TypeOf(value)
	if t.Kind() != reflect.Struct || t.String() != in {
		return fmt.Errorf("unknown field .%s", name)
	}
	var names []string
	for _, f := range reflect.VisibleFields(t) {
		if !f.Anonymous {
			names = append(names, "."+f.Name)
		}
	}
	return fmt.Errorf("unknown field .%s; available fields: %s", name, strings.Join(names, " "))
}

// fillPointers makes the pointers in v point to zero values, so that a template
// can reach the fields behind them.
func fillPointers(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		if v.CanSet() {
			v.Set(reflect.New(v.Type().Elem()))
			fillPointers(v.Elem())
		}
	case reflect.Struct:
		for _, field := range v.Fields() {
			fillPointers(field)
		}
	}
}
