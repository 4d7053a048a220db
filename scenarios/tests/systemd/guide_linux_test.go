package systemd_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
	"github.com/exitae337/orchestergo/scenarios/tests/systemd/systemdtest"
)

// A guide is a page of the manual that a test follows as a reader would. It saves each block with a title as that file, and types the
// commands of each console block.
type guide struct {
	t        *testing.T
	shell    *systemdtest.Machine
	dir      string      // where the reader works
	blocks   []rig.Block // those that are still to be followed
	lastCode int         // of the last command, for $?
}

// openGuide reads a page. The pairs of replace are an example of the page, such as an address, and what the test has in its place.
// The test fails unless it follows all blocks.
func openGuide(t *testing.T, page string, shell *systemdtest.Machine, dir string, replace ...string) *guide {
	t.Helper()
	text := strings.NewReplacer(replace...).Replace(testkit.Read(t, "../../../.github/docs/"+page))
	g := &guide{t: t, shell: shell, dir: dir, blocks: rig.BlocksOf(text)}
	shell.Must(t, "mkdir -p "+dir)
	t.Cleanup(func() {
		if !t.Failed() && len(g.blocks) > 0 {
			t.Errorf("%s: the test has not followed %q", page, g.blocks[0].Heading)
		}
	})
	return g
}

// follow follows the blocks below these headings, which have to be the next ones of the page that have blocks.
func (g *guide) follow(headings ...string) {
	g.t.Helper()
	for _, heading := range headings {
		if len(g.blocks) == 0 || g.blocks[0].Heading != heading {
			g.t.Fatalf("got the blocks %.80q, want one below %q first", g.blocks, heading)
		}
		for len(g.blocks) > 0 && g.blocks[0].Heading == heading {
			g.followNext()
		}
	}
}

// followUntil follows the blocks before the next one that has the command.
func (g *guide) followUntil(command string) {
	g.t.Helper()
	before := slices.IndexFunc(g.blocks, func(b rig.Block) bool { return strings.Contains(b.Text, "$ "+command) })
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
	if _, title, isFile := strings.Cut(b.Info, " title="); isFile {
		g.shell.Write(g.t, g.dir+"/"+strings.Trim(title, `"`), b.Text)
		return
	}
	if b.Info != "console" {
		g.t.Fatalf("%s: got a block of %q, want one of console or one with a title", b.Heading, b.Info)
	}
	exchanges := rig.ExchangesOf(b.Text)
	for i, e := range exchanges {
		r := g.shell.Run(g.t, fmt.Sprintf("exec 2>&1; cd %s; (exit %d)\n%s", g.dir, g.lastCode, e.Command))
		g.lastCode = r.Code
		showsCode := i+1 < len(exchanges) && exchanges[i+1].Command == "echo $?"
		if r.Code != 0 && !showsCode {
			g.t.Fatalf("%s: got exit code %d, want 0", e.Command, r.Code)
		}
		if line := rig.FirstMissing(e.Shown, r.Stdout); line != "" {
			g.t.Errorf("%s: got\n%swant the line of the guide\n%s", e.Command, r.Stdout, line)
		}
	}
}
