package output_test

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/creack/pty"
	"pgregory.net/rapid"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

func cell(i int) func([]string) string { return func(row []string) string { return row[i] } }

var (
	tasks = output.Printer[[]string]{Name: cell(0), Columns: []output.Column[[]string]{
		{Head: "TASK", Cell: cell(0)},
		{Head: "STATE", State: true, Cell: cell(1)},
		{Head: "MEMORY", Minor: 2, Cell: cell(2)},
		{Head: "AGE", Minor: 1, Cell: cell(3)},
		{Head: "REASON", Cell: cell(4)},
	}}
	taskRows = [][]string{
		{"web.0", "running", "64MiB", "2m", ""},
		{"日本.1", "pending", "1GiB", "3s", "no node has capacity; see: orch explain web.1"},
	}
	onTerminal = output.Options{Format: "table", MaxCell: 60}
)

func printed(t *testing.T, width int, o output.Options) string {
	t.Helper()
	screen := &clitest.Screen{Columns: width}
	testkit.Must(t, tasks.PrintAll(screen, o, taskRows))
	return "\n" + screen.String()
}

func TestTableFitsTheTerminal(t *testing.T) {
	const allColumns = `
TASK    STATE    MEMORY  AGE
web.0   running  64MiB   2m
日本.1  pending  1GiB    3s
  REASON: no node has capacity; see: orch explain
  web.1
`
	for _, tt := range []struct {
		name    string
		width   int
		options output.Options
		want    string
	}{
		{"wrapping is enough", 60, onTerminal, `
TASK    STATE    MEMORY  AGE  REASON
web.0   running  64MiB   2m
日本.1  pending  1GiB    3s   no node has capacity; see:
                              orch explain web.1
`},
		{"one column is hidden", 50, onTerminal, `
TASK    STATE    AGE  REASON
web.0   running  2m
日本.1  pending  3s   no node has capacity; see:
                      orch explain web.1
(-o wide shows MEMORY)
`},
		{"hiding is not enough", 40, onTerminal, `
TASK    STATE    MEMORY  AGE
web.0   running  64MiB   2m
日本.1  pending  1GiB    3s
  REASON: no node has capacity; see:
  orch explain web.1
`},
		{"several columns go below", 22, output.Options{Format: "wide"}, `
TASK    STATE
web.0   running
  MEMORY: 64MiB
  AGE: 2m
日本.1  pending
  MEMORY: 1GiB
  AGE: 3s
  REASON: no node has
  capacity; see: orch
  explain web.1
`},
		{"-o wide", 50, output.Options{Format: "wide", MaxCell: 60}, allColumns},
		{"--no-trunc", 50, output.Options{Format: "table"}, allColumns},
		{"a command without -o wide", 50, output.Options{Format: "table", MaxCell: 60, NoWide: true}, allColumns},
	} {
		if got := printed(t, tt.width, tt.options); got != tt.want {
			t.Errorf("%s: got%swant%s", tt.name, got, tt.want)
		}
	}
}

func TestLastColumnWraps(t *testing.T) {
	for _, tt := range []struct {
		name string
		row  []string
		want []string // in 30 columns
	}{
		{"it fits exactly", []string{"n1", "twenty-six columns of text"}, []string{"n1  twenty-six columns of text"}},
		{"one column more", []string{"n1", "twenty-six columns of texts"}, []string{"n1  twenty-six columns of", "    texts"}},
		{"a command is like other words", []string{"n1", "to see the cause: orch explain web"},
			[]string{"n1  to see the cause: orch", "    explain web"}},
		{"wide characters", []string{"日", "日本語の名前 日本語の名前 日本"}, []string{"日  日本語の名前 日本語の名前", "    日本"}},
		{"a word longer than the column", []string{"n1", "see registry.example.org/shop/db"},
			[]string{"n1", "  see", "  registry.example.org/shop/db"}},
		{"a word longer than the terminal", []string{"n1", "registry.example.org/shop/database is gone"},
			[]string{"n1", "  registry.example.org/shop/database", "  is gone"}},
		{"other columns do not wrap", []string{"a first cell of many words", "ok"}, []string{"a first cell of many words  ok"}},
		{"a single column", []string{"registry.example.org/shop/database is gone"},
			[]string{"registry.example.org/shop/database", "is gone"}},
		{"no column", nil, []string{""}},
	} {
		table := output.Table{Rows: [][]string{tt.row}}
		if got := table.Fit(30); !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestColoursTakeNoWidth(t *testing.T) {
	coloured := onTerminal
	coloured.Colour = true
	want := strings.NewReplacer("running", "\x1b[32mrunning\x1b[0m", "pending", "\x1b[33mpending\x1b[0m").Replace(printed(t, 50, onTerminal))
	if got := printed(t, 50, coloured); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRedrawFitsTheTerminal(t *testing.T) {
	list, err := output.All(taskRows)
	testkit.Must(t, err)
	screen := &clitest.Screen{Columns: 50}
	testkit.Must(t, tasks.Redraw(screen, onTerminal, list))
	if got, want := screen.String(), "\x1b[H\x1b[2J"+printed(t, 50, onTerminal)[1:]; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTerminalCutsOnlyListsAndBetweenItems(t *testing.T) {
	p := output.Printer[[]string]{Columns: []output.Column[[]string]{
		{Head: "NAME", Cell: cell(0)},
		{Head: "JOBS", List: true, Cell: cell(1)},
	}}
	screen := &clitest.Screen{Columns: 80}
	testkit.Must(t, p.PrintAll(screen, output.Options{Format: "table", MaxCell: 10}, [][]string{{"a-long-name", "web,db,cache"}}))
	if got, want := screen.String(), "NAME         JOBS\na-long-name  web,db,…\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestFitLosesNothing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		columns := rapid.IntRange(1, 8).Draw(t, "columns")
		word := rapid.SampledFrom([]string{"a", "node", "capacity", "unreachable"})
		text := rapid.Map(rapid.SliceOfN(word, 0, 12), func(words []string) string { return strings.Join(words, " ") })
		table := output.Table{Rows: rapid.SliceOfN(rapid.SliceOfN(text, columns, columns), 1, 4).Draw(t, "rows")}
		width := rapid.IntRange(40, 300).Draw(t, "width")
		tooWide := func(line string) bool { return len(line) > width }
		sortedWords := func(lines []string) []string { return slices.Sorted(strings.FieldsSeq(strings.Join(lines, " "))) }

		got, plain := table.Fit(width), table.Lines()
		if !slices.Equal(sortedWords(got), sortedWords(plain)) {
			t.Errorf("got %q, want the words of %q", got, plain)
		}
		if slices.ContainsFunc(got, tooWide) {
			t.Errorf("got %q, want at most %d columns", got, width)
		}
		if !slices.ContainsFunc(plain, tooWide) && !slices.Equal(got, plain) {
			t.Errorf("got %q, want %q, which fits", got, plain)
		}
	})
}

func TestWrap(t *testing.T) {
	for _, want := range []string{ // each ¶ is a line break in 30 columns
		"a line that fits  stays",
		"a sentence wraps between its¶  words",
		"    an indented line keeps its¶  indentation",
		"日本語の名前 日本語の名前¶  日本語の名前",
		"the name¶  a-name-that-is-wider-than-the-terminal¶  stays",
	} {
		lines := strings.Split(want, "¶")
		line := lines[0]
		for _, rest := range lines[1:] {
			line += " " + strings.TrimLeft(rest, " ")
		}

		if got := output.Wrap(line, 30); !slices.Equal(got, lines) {
			t.Errorf("got %q, want %q", got, lines)
		}
		if got := output.Wrap(line, 0); !slices.Equal(got, []string{line}) {
			t.Errorf("without a width, got %q, want %q", got, line)
		}
	}
}

func TestWidth(t *testing.T) {
	master, terminal, err := pty.Open()
	testkit.Must(t, err)
	defer master.Close()
	defer terminal.Close()
	for _, want := range []int{0, 80, 60} {
		testkit.Must(t, pty.Setsize(master, &pty.Winsize{Cols: uint16(want)}))
		if got := output.Width(terminal); got != want {
			t.Errorf("got %d, want %d", got, want)
		}
	}
}

func TestPipeIsNotFitted(t *testing.T) {
	r, w, err := os.Pipe()
	testkit.Must(t, err)
	defer r.Close()
	long := strings.Repeat("word ", 60) + "end"
	testkit.Must(t, tasks.PrintAll(w, output.Options{Format: "table"}, [][]string{{"日本.1", "lost", "1GiB", "3s", long}}))
	output.ReportTo(w).Warnf("%s", long)
	testkit.Must(t, w.Close())

	got, err := io.ReadAll(r)
	testkit.Must(t, err)
	want := fmt.Sprintf("TASK  STATE  MEMORY  AGE  REASON\n日本.1  lost   1GiB    3s   %s\nwarning: %[1]s\n", long)
	if string(got) != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
