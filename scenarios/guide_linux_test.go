package scenarios_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/tests/systemd/systemdtest"
)

// A guide is a page of the manual that a test follows as a reader would. It saves each block with a title as that file, and types the
// commands of each console block.
type guide struct {
	t        *testing.T
	shell    *systemdtest.Machine
	dir      string  // where the reader works
	blocks   []block // those that are still to be followed
	lastCode int     // of the last command, for $?
}

// openGuide reads a page. The pairs of replace are an example of the page, such as an address, and what the test has in its place.
// The test fails unless it follows all blocks.
func openGuide(t *testing.T, page string, shell *systemdtest.Machine, dir string, replace ...string) *guide {
	t.Helper()
	text := strings.NewReplacer(replace...).Replace(testkit.Read(t, "../.github/docs/"+page))
	g := &guide{t: t, shell: shell, dir: dir, blocks: blocksOf(text)}
	shell.Must(t, "mkdir -p "+dir)
	t.Cleanup(func() {
		if !t.Failed() && len(g.blocks) > 0 {
			t.Errorf("%s: the test has not followed %q", page, g.blocks[0].heading)
		}
	})
	return g
}

// follow follows the blocks below these headings, which have to be the next ones of the page that have blocks.
func (g *guide) follow(headings ...string) {
	g.t.Helper()
	for _, heading := range headings {
		if len(g.blocks) == 0 || g.blocks[0].heading != heading {
			g.t.Fatalf("got the blocks %.80q, want one below %q first", g.blocks, heading)
		}
		for len(g.blocks) > 0 && g.blocks[0].heading == heading {
			g.followNext()
		}
	}
}

// followUntil follows the blocks before the next one that has the command.
func (g *guide) followUntil(command string) {
	g.t.Helper()
	before := slices.IndexFunc(g.blocks, func(b block) bool { return strings.Contains(b.text, "$ "+command) })
	if before < 0 {
		g.t.Fatalf("got the blocks %.80q, want one with %q", g.blocks, command)
	}
	for range before {
		g.followNext()
	}
}

// followNext follows one block.
func (g *guide) followNext() {
	g.t.Helper()
	b := g.blocks[0]
	g.blocks = g.blocks[1:]
	if _, title, isFile := strings.Cut(b.info, " title="); isFile {
		g.shell.Write(g.t, g.dir+"/"+strings.Trim(title, `"`), b.text)
		return
	}
	if b.info != "console" {
		g.t.Fatalf("%s: got a block of %q, want one of console or one with a title", b.heading, b.info)
	}
	exchanges := exchangesOf(b.text)
	for i, e := range exchanges {
		r := g.shell.Run(g.t, fmt.Sprintf("exec 2>&1; cd %s; (exit %d)\n%s", g.dir, g.lastCode, e.command))
		g.lastCode = r.Code
		showsCode := i+1 < len(exchanges) && exchanges[i+1].command == "echo $?"
		if r.Code != 0 && !showsCode {
			g.t.Fatalf("%s: got exit code %d, want 0", e.command, r.Code)
		}
		if line := firstMissing(e.shown, r.Stdout); line != "" {
			g.t.Errorf("%s: got\n%swant the line of the guide\n%s", e.command, r.Stdout, line)
		}
	}
}

// An exchange is a command of a console block, with the lines of its output that the page shows.
type exchange struct {
	command string
	shown   []string
}

func exchangesOf(console string) []exchange {
	var all []exchange
	for line := range strings.Lines(strings.ReplaceAll(console, "\\\n", "")) {
		line = strings.TrimSpace(line)
		if command, ok := strings.CutPrefix(line, "$ "); ok {
			all = append(all, exchange{command: command})
		} else if line != "..." {
			last := &all[len(all)-1]
			last.shown = append(last.shown, line)
		}
	}
	return all
}

// varying matches what differs between two runs of a guide: the node that an auction has chosen, hashes, the id of the cluster, and ages.
var varying = regexp.MustCompile(`\b(first|second|third|[0-9a-f]{7,}|cluster \w{8}|(\d+(ms|s|m|h))+( ago)?|now)\b`)

// firstMissing returns the first line of shown that output does not have in that order, or "". Spaces and what is varying do not count.
func firstMissing(shown []string, output string) string {
	shape := func(line string) string {
		return strings.Join(strings.Fields(varying.ReplaceAllString(line, "*")), " ")
	}
	for line := range strings.Lines(output) {
		if len(shown) > 0 && shape(line) == shape(shown[0]) {
			shown = shown[1:]
		}
	}
	if len(shown) == 0 {
		return ""
	}
	return shown[0]
}

func TestGuidesAreComparedByShape(t *testing.T) {
	const output = "pulling\nweb.0   running   third   1m2s   9f31c2e\nweb   2/2\n"
	for shown, want := range map[string]string{
		"web.0 running first 5s 4be0a11|web 2/2": "",
		"web 2/2|pulling":                        "pulling",
		"web 1/2":                                "web 1/2",
		"web.0 failed first 5s 4be0a11":          "web.0 failed first 5s 4be0a11",
	} {
		if got := firstMissing(strings.Split(shown, "|"), output); got != want {
			t.Errorf("firstMissing(%q) = %q, want %q", shown, got, want)
		}
	}
}
