package output

import (
	"encoding/csv"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
)

// Formats are the values of -o that a [Printer] supports.
var Formats = []string{"table", "wide", "json", "ndjson", "csv", "name"}

// FormatTemplate is the value of [Options.Format] if the user has given a Go template with --format.
const FormatTemplate = "template"

// Options say how a [Printer] prints a list.
type Options struct {
	Format   string // one of Formats, or FormatTemplate
	Template string // for FormatTemplate
	MaxCell  int    // see Table.MaxCell; 0, as with --no-trunc, also hides no column
	NoWide   bool   // the command has no -o wide, so no column may be hidden
	Colour   bool   // colour the states in a table
}

// A Destination says where the result of a command goes, and in which format.
type Destination struct {
	To       io.Writer
	Options  Options
	Explicit bool // the user has chosen the format
}

// NamesTo returns the Destination that prints only names to w.
func NamesTo(w io.Writer) Destination { return Destination{To: w, Options: Options{Format: "name"}} }

// PlanOptions returns the options for the result of a dry run, which is a table unless the user has chosen a format.
func (d Destination) PlanOptions() Options {
	if !d.Explicit {
		d.Options.Format = "table"
	}
	return d.Options
}

// A Printer prints lists of T in each of [Formats], or through a template.
type Printer[T any] struct {
	Name    func(T) string // for -o name
	Key     func(T) string // identifies an item for --watch; nil is Name. Text after a zero byte is not printed
	Columns []Column[T]
}

// A Column describes one property of a T, as a column of tables and of CSV.
type Column[T any] struct {
	Head  string // header in tables; "" leaves the column out of them
	Key   string // header in CSV; "" leaves the column out of it
	Wide  bool   // tables show the column only with -o wide
	Minor int    // if not 0, a narrow terminal leaves the column to -o wide; lower numbers are kept first
	List  bool   // the cell is a comma-separated list, of which a terminal shows only the start
	State bool   // the cell is a state, and is coloured on a terminal
	Whole bool   // the cell is never cut, since its end says what to do
	Age   bool   // the cell changes with time alone, which --watch does not count as a change
	Cell  func(T) string
	Value func(T) string // for CSV; nil is Cell, with "" for "-"
}

func (c Column[T]) value(v T) string {
	if c.Value != nil {
		return c.Value(v)
	}
	if s := c.Cell(v); s != "-" {
		return s
	}
	return ""
}

func (p Printer[T]) key(v T) string {
	if p.Key != nil {
		return p.Key(v)
	}
	return p.Name(v)
}

// Print writes l to w.
func (p Printer[T]) Print(w io.Writer, o Options, l List[T]) error {
	switch o.Format {
	case "json":
		_, err := w.Write(CleanJSON(l.JSON()))
		return err
	case "csv":
		return p.csv(w, l, true)
	case "table", "wide":
		return p.table(o, l).Print(w)
	case FormatTemplate:
		return printTemplate(w, o.Template, l)
	}
	for _, item := range l.Items {
		line := string(CleanJSON(item.Raw))
		if o.Format == "name" {
			line = Clean(p.Name(item.Value))
		}
		if _, err := fmt.Fprintln(w, line); err != nil {
			return err
		}
	}
	return nil
}

// PrintAll is like [Printer.Print] for plain values, which it encodes as JSON itself.
func (p Printer[T]) PrintAll(w io.Writer, o Options, values []T) error {
	l, err := All(values)
	if err != nil {
		return err
	}
	return p.Print(w, o, l)
}

func (p Printer[T]) table(o Options, l List[T]) *Table {
	t := &Table{MaxCell: o.MaxCell, states: map[int]bool{}, whole: map[int]bool{}, lists: map[int]bool{}, minor: map[int]int{}}
	mayHide := o.Format == "table" && o.MaxCell > 0 && !o.NoWide
	columns := slices.DeleteFunc(slices.Clone(p.Columns), func(c Column[T]) bool { return c.Head == "" || c.Wide && o.Format != "wide" })
	for i, c := range columns {
		t.Header = append(t.Header, c.Head)
		t.states[i], t.whole[i], t.lists[i] = c.State && o.Colour, c.Whole, c.List
		if mayHide {
			t.minor[i] = c.Minor
		}
	}
	for _, item := range l.Items {
		row := make([]string, len(columns))
		for i, c := range columns {
			row[i] = c.Cell(item.Value)
		}
		t.Add(row...)
	}
	return t
}

// csv writes l as CSV, with a header row if header is set. It escapes control characters, since a CSV file may end up on a terminal.
func (p Printer[T]) csv(out io.Writer, l List[T], header bool) error {
	columns := slices.DeleteFunc(slices.Clone(p.Columns), func(c Column[T]) bool { return c.Key == "" })
	row := make([]string, len(columns))
	w := csv.NewWriter(out)
	if header {
		for i, c := range columns {
			row[i] = c.Key
		}
		_ = w.Write(row) // w.Error has the error
	}
	for _, item := range l.Items {
		for i, c := range columns {
			row[i] = notFormula(Clean(c.value(item.Value)))
		}
		_ = w.Write(row)
	}
	w.Flush()
	return w.Error()
}

// notFormula returns a cell with an apostrophe before it if a spreadsheet would run it as a
// formula. Numbers stay as they are.
func notFormula(cell string) string {
	if _, err := strconv.ParseFloat(cell, 64); err == nil || cell == "" || !strings.Contains("=+-@", cell[:1]) {
		return cell
	}
	return "'" + cell
}

// A Collector prints the results of a command that works on several Ts: one by one
// as they come or, in formats with a header, together at the end.
type Collector[T any] struct {
	Out     io.Writer
	Printer Printer[T]
	Options Options
	kept    List[T]
}

// Add prints l, or keeps it for Flush.
func (c *Collector[T]) Add(l List[T]) error {
	if slices.Contains([]string{"table", "wide", "csv"}, c.Options.Format) {
		c.kept.Items = append(c.kept.Items, l.Items...)
		return nil
	}
	return c.Printer.Print(c.Out, c.Options, l)
}

// Flush prints what Add kept.
func (c *Collector[T]) Flush() error {
	if len(c.kept.Items) == 0 {
		return nil
	}
	return c.Printer.Print(c.Out, c.Options, c.kept)
}

// Changes prints successive states of a list for --watch, each time only the items that are new or have changed. Tables also get a
// row for each item that is gone.
type Changes[T any] struct {
	Printer Printer[T]
	Options Options
	known   map[string]string // the columns of each item as last seen, by key
}

// Print writes to w what has changed since the last call. In a table each row
// begins with the time at.
func (c *Changes[T]) Print(w io.Writer, at string, l List[T]) error {
	first, seen := c.known == nil, map[string]string{}
	var changed List[T]
	for _, item := range l.Items {
		var values []string
		for _, column := range c.Printer.Columns {
			if !column.Age {
				values = append(values, column.value(item.Value))
			}
		}
		key := c.Printer.key(item.Value)
		seen[key] = strings.Join(values, "\x00")
		if before, known := c.known[key]; !known || before != seen[key] {
			changed.Items = append(changed.Items, item)
		}
	}
	var gone []string
	for key := range c.known {
		if _, there := seen[key]; !there {
			gone = append(gone, key)
		}
	}
	slices.Sort(gone)
	c.known = seen
	switch c.Options.Format {
	case "csv":
		return c.Printer.csv(w, changed, first)
	case "table", "wide":
		return c.rows(w, at, changed, gone, first)
	}
	return c.Printer.Print(w, c.Options, changed)
}

func (c *Changes[T]) rows(w io.Writer, at string, changed List[T], gone []string, header bool) error {
	p := c.Printer
	p.Columns = append([]Column[T]{{Head: "TIME", Cell: func(T) string { return at }}}, p.Columns...)
	t := p.table(c.Options, changed)
	for _, key := range gone {
		name, _, _ := strings.Cut(key, "\x00")
		t.Add(at, name, "gone")
	}
	lines := t.Lines() // not fitted, since later rows must have the same columns
	if !header {
		lines = lines[1:]
	}
	return printLines(w, lines)
}
