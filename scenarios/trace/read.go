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

	"github.com/exitae337/orchestergo/api"
)

// Columns tells users, in errors and help, which columns a CSV file of nodes or tasks must have.
const Columns = `a line with the names of the columns comes first: cpus (or cpu_milli) and memory (or memory_mib), and perhaps name`

// ReadNodes reads nodes from a CSV file.
func ReadNodes(r io.Reader) ([]Node, error) {
	var nodes []Node
	err := read(r, func(name string, has api.Resources) error {
		if has.CPUs <= 0 || has.Memory <= 0 {
			return errors.New("a node needs cpus and memory")
		}
		nodes = append(nodes, Node{name, has})
		return nil
	})
	return nodes, err
}

// ReadTasks reads tasks from a CSV file.
func ReadTasks(r io.Reader) ([]Task, error) {
	var tasks []Task
	err := read(r, func(name string, needs api.Resources) error {
		tasks = append(tasks, Task{name, needs})
		return nil
	})
	return tasks, err
}

// maxFile is how many bytes a file can have: more than a million rows.
const maxFile = 64 << 20

// read calls add for each row. Errors name the line.
func read(r io.Reader, add func(string, api.Resources) error) error {
	text, err := io.ReadAll(io.LimitReader(r, maxFile+1))
	if err != nil {
		return err
	}
	if len(text) > maxFile {
		return fmt.Errorf("it is larger than the limit of %d MiB", maxFile>>20)
	}
	text = bytes.TrimPrefix(text, []byte("\ufeff")) // as spreadsheets write it
	rows := csv.NewReader(bytes.NewReader(text))
	first, _, _ := bytes.Cut(text, []byte("\n"))
	for _, comma := range ";\t" {
		if bytes.Count(first, []byte(string(comma))) > bytes.Count(first, []byte{','}) {
			rows.Comma = comma
		}
	}
	head, err := rows.Read()
	if err != nil {
		return fmt.Errorf("it has no rows: %s", Columns)
	}
	for i := range head {
		head[i] = strings.ToLower(strings.TrimSpace(head[i]))
	}
	c, err := findColumns(head)
	if err != nil {
		return err
	}
	for n := 0; ; n++ {
		row, err := rows.Read()
		line, _ := rows.FieldPos(0)
		switch {
		case errors.Is(err, io.EOF) && n == 0:
			return errors.New("it has no rows below the names of the columns")
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		}
		if n > 0 && strings.TrimSpace(strings.Join(row, "")) == "" { // spreadsheets save rows that were emptied
			continue
		}
		if n > 0 && isTotal(cmp.Or(c.name(row), row[0])) && len(bytes.Trim(text[rows.InputOffset():], " \r\n\t,;")) == 0 {
			return nil
		}
		amounts, err := c.amounts(row)
		if err == nil {
			err = add(c.name(row), amounts)
		}
		if err != nil {
			return fmt.Errorf("line %d: %w", line, err)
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
		return c, fmt.Errorf("it has the columns %s, and needs others: %s", strings.Join(head, ", "), Columns)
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
