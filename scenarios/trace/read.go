package trace

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/text"
)

// Columns tells users, in errors and help, which columns a CSV file of nodes or tasks must have.
const Columns = `the first line must name the columns: cpus (or cpu_milli), memory (or memory_mib), and optionally name`

// ReadNodes reads nodes from a CSV file. It also returns the names of the columns that it has ignored.
func ReadNodes(r io.Reader) (nodes []Node, ignored []string, err error) {
	t, err := openTable(r)
	if err != nil {
		return nil, nil, err
	}

	err = t.each(func(row []string, has api.Resources) error {
		if has.CPUs <= 0 || has.Memory <= 0 {
			return errors.New("a node needs cpus and memory")
		}
		nodes = append(nodes, Node{t.name(row), has})
		return nil
	})
	return nodes, t.ignored(), err
}

// ReadTasks reads tasks from a CSV file, except those with 0 replicas. It also returns the names of the columns that it has ignored.
func ReadTasks(r io.Reader) (tasks []Task, ignored []string, err error) {
	t, err := openTable(r)
	if err != nil {
		return nil, nil, err
	}

	column := slices.Index(t.head, "replicas")
	err = t.each(func(row []string, needs api.Resources) error {
		replicas, err := replicasIn(row, column)
		if replicas > 0 {
			tasks = append(tasks, Task{t.name(row), needs, replicas})
		}
		return err
	})
	return tasks, t.ignored(column), err
}

// replicasIn reads the number of replicas in a column of a row. A missing column or an empty cell means one.
func replicasIn(row []string, column int) (int, error) {
	if column < 0 || strings.TrimSpace(row[column]) == "" {
		return 1, nil
	}

	n, err := milli(row[column])
	if err != nil || n > api.MaxReplicas {
		return 0, fmt.Errorf("replicas: %.40q is not a whole number from 0 to %d", row[column], api.MaxReplicas)
	}
	return int(n), nil
}

// maxFile is how many bytes a file can have: more than a million rows.
const maxFile = 64 << 20

// A table is a CSV file whose first line has been read.
type table struct {
	columns
	head []string
	text []byte
	rows *csv.Reader
}

func openTable(r io.Reader) (*table, error) {
	saved, err := io.ReadAll(io.LimitReader(r, maxFile+1))
	if err != nil {
		return nil, err
	}
	if len(saved) > maxFile {
		return nil, fmt.Errorf("the file is larger than the limit of %d MiB", maxFile>>20)
	}

	decoded, _ := text.Decode(saved) // the columns that matter have numbers, which are checked later
	content := emptyClearedRows([]byte(decoded))
	rows := csv.NewReader(bytes.NewReader(content))
	first, _, _ := bytes.Cut(bytes.TrimLeft(content, "\n"), []byte("\n"))
	for _, comma := range ";\t" {
		if bytes.Count(first, []byte(string(comma))) > bytes.Count(first, []byte{','}) {
			rows.Comma = comma
		}
	}
	head, err := rows.Read()
	if err != nil {
		return nil, fmt.Errorf("the file has no rows: %s", Columns)
	}
	for i := range head {
		head[i] = strings.ToLower(strings.TrimSpace(head[i]))
	}
	c, err := findColumns(head)
	if err != nil {
		return nil, err
	}
	return &table{c, head, content, rows}, nil
}

// emptyClearedRows empties the lines that have only spaces and separators, as spreadsheets save cleared rows. Package csv skips empty
// lines, but counts them in its line numbers.
func emptyClearedRows(content []byte) []byte {
	normalized := make([]byte, 0, len(content))
	for line := range bytes.Lines(content) {
		hasValue := bytes.ContainsFunc(line, func(r rune) bool { return !unicode.IsSpace(r) && r != ',' && r != ';' })
		if !hasValue {
			line = []byte("\n")
		}
		normalized = append(normalized, line...)
	}
	return normalized
}

// ignored returns the names of all columns except the name, the resources and those with the given indexes.
func (t *table) ignored(used ...int) []string {
	used = append(used, t.title, t.cpus, t.cpuMilli, t.memory, t.memoryMiB)

	var names []string
	for i, name := range t.head {
		if name != "" && !slices.Contains(used, i) {
			names = append(names, name)
		}
	}
	return names
}

// each calls add for each row, with its resources. Errors name the line.
func (t *table) each(add func([]string, api.Resources) error) error {
	for n := 0; ; n++ {
		row, err := t.rows.Read()
		switch {
		case errors.Is(err, io.EOF) && n == 0:
			return errors.New("the file has no rows after the header")
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		}
		if n > 0 && strings.TrimSpace(strings.Join(row, "")) == "" { // a cleared row with quotes
			continue
		}
		if n > 0 && isTotal(cmp.Or(t.name(row), row[0])) && len(bytes.Trim(t.text[t.rows.InputOffset():], " \r\n\t,;")) == 0 {
			return nil
		}
		t.useDecimalPoints(row)
		amounts, err := t.amounts(row)
		if err == nil {
			err = add(row, amounts)
		}
		if err != nil {
			line, _ := t.rows.FieldPos(0)
			return fmt.Errorf("line %d: %w", line, err)
		}
	}
}

// useDecimalPoints replaces the decimal commas in a row. Spreadsheets separate cells with semicolons where the comma is the decimal sign.
// In other files, a comma may group thousands.
func (t *table) useDecimalPoints(row []string) {
	for i, cell := range row {
		if t.rows.Comma == ';' && i != t.title && !strings.Contains(cell, ".") {
			row[i] = strings.Replace(cell, ",", ".", 1)
		}
	}
}

// isTotal reports whether a name is one that spreadsheets give to a last row with sums.
func isTotal(name string) bool {
	return slices.Contains([]string{"total", "totals", "grand total", "sum"}, strings.ToLower(strings.Trim(name, " :")))
}

// columns has the index of each column that a CSV file may have, or -1 if it lacks that column.
type columns struct{ cpus, cpuMilli, memory, memoryMiB, title int }

func findColumns(head []string) (columns, error) {
	find := func(names ...string) int {
		return slices.IndexFunc(head, func(h string) bool { return slices.Contains(names, h) })
	}
	c := columns{find("cpus", "cpu"), find("cpu_milli"), find("memory", "mem"), find("memory_mib"), find("name", "sn", "node", "task")}
	if max(c.cpus, c.cpuMilli) < 0 || max(c.memory, c.memoryMiB) < 0 {
		return c, fmt.Errorf("required columns are missing (found %s): %s", strings.Join(head, ", "), Columns)
	}
	return c, nil
}

func (c columns) name(row []string) string {
	if c.title < 0 {
		return ""
	}
	return row[c.title]
}

func (c columns) amounts(row []string) (r api.Resources, err error) {
	if c.cpuMilli >= 0 {
		r.CPUs, err = milli(row[c.cpuMilli])
	} else {
		r.CPUs, err = api.ParseCPUs(strings.TrimSpace(row[c.cpus]))
	}
	if err != nil {
		return r, err
	}
	if c.memoryMiB >= 0 {
		var mib api.CPUs
		mib, err = milli(row[c.memoryMiB])
		r.Memory = api.Bytes(mib) << 20
	} else {
		r.Memory, err = api.ParseBytes(strings.TrimSpace(row[c.memory]))
	}
	return r, err
}

// milli reads a whole number that is not negative. pandas writes it as 4000.0 if its column has a gap, and a spreadsheet
// as 4E+03 if it is formatted so.
func milli(s string) (api.CPUs, error) {
	if f, err := strconv.ParseFloat(strings.TrimSpace(s), 64); err == nil && strings.ContainsAny(s, "eE") {
		s = strconv.FormatFloat(f, 'f', -1, 64)
	}
	whole, fraction, _ := strings.Cut(strings.TrimSpace(s), ".")
	n, err := strconv.ParseUint(whole, 10, 40)
	if err != nil || strings.Trim(fraction, "0") != "" || len(fraction) == 3 { // 4.000 may be four thousand
		return 0, fmt.Errorf("%.80q is not a whole number", s)
	}
	return api.CPUs(n), nil
}
