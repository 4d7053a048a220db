package year

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
)

var (
	years     = flag.Uint64("years", 0, "how many seeds TestYear runs")
	yearSteps = flag.Int("year-steps", 20, "how many steps it draws from each")
	shortens  = flag.Bool("shorten", false, "shorten a year that fails to the steps that matter")
	ignored   = flag.String("ignore", "", "checks that fail no year, with commas")
	keepGoing = flag.Bool("keep-going", false, "play each year to its end, and print one line for each check that fails")
	replayed  = flag.String("play", "", "a file with steps, which TestYear plays in place of those of -seed")
)

func TestYear(t *testing.T) {
	from, count := chosenSeeds(t, *years)
	for seed := from; seed < from+count; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			s := setup{seed: seed, machines: 3 + int(seed%5/4)}
			played, found := try(t, s, (*year).drawOrReplay)
			if found == nil {
				return
			}
			if *shortens {
				played = shorten(played, func(fewer []string) bool {
					_, again := try(t, s, func(y *year) { y.play(strings.Join(fewer, "\n")) })
					return again != nil && again.check == found.check
				})
			}
			t.Errorf("%v\ninYear(t, setup{machines: %d, seed: %d}, func(y *year) {\n\ty.play(`\n\t\t%s`)\n})\n%s",
				found, s.machines, seed, strings.Join(played, "\n\t\t"), found.story)
		})
	}
}

// drawOrReplay does the steps of the seed, or those in the file of -play.
func (y *year) drawOrReplay() {
	if *replayed == "" {
		y.drawAll()
		return
	}

	script, err := os.ReadFile(*replayed)
	y.must(err)
	y.play(string(script))
}

// year is a cluster with an operator.
type year struct {
	*cluster
	ledger
	played     []string
	calls      []*call       // commands that run, or whose end has not been judged
	history    []*call       // all commands of the operator, in the order in which they began
	last       *call         // the command that has ended last
	exits      chan struct{} // signals that a command has exited
	dialers    map[*peertest.Agent]rest.DialFunc
	releases   map[int]release // the good ones, by their numbers
	story      transcript
	watched    time.Time // when the copies were last looked at
	receiver   receiver
	client     client
	census     census
	outside    outside
	owedAlerts []*owedAlert
	undos      []undo
	archive    []byte               // of the last export
	protected  map[string]time.Time // by URL: since when all machines have asked for a password
	failed     []check              // with -keep-going, the checks that have failed
}

// A finding is a check that has failed. It ends a year by a panic, so that a shorter year can be tried without failing the test.
type finding struct {
	check       check
	text, story string
}

func (f *finding) String() string { return fmt.Sprintf("check %q: %s", f.check, f.text) }

// inYear plays a script on an empty cluster, and fails the test if a check fails.
func inYear(t *testing.T, s setup, script func(*year)) {
	t.Helper()
	t.Parallel()
	if _, found := try(t, s, script); found != nil {
		t.Errorf("%v\n%s", found, found.story)
	}
}

// try plays a script, and returns its steps with the first finding, or nil.
func try(t *testing.T, s setup, script func(*year)) (played []string, found *finding) {
	t.Run("try", func(t *testing.T) { // returns when the parallel test in it has ended
		t.Run("year", func(t *testing.T) {
			onMachines(t, s, func(c *cluster) {
				y := newYear(c)
				found = y.live(script)
				played = y.played
			})
		})
	})
	return played, found
}

func newYear(c *cluster) *year {
	y := &year{cluster: c, dialers: map[*peertest.Agent]rest.DialFunc{}}
	y.exits = make(chan struct{}, 1)
	y.releases = map[int]release{}
	y.asks = newAsks()
	y.trails = map[servicePath]*trail{}
	y.completed = map[string]*container{}
	y.lastLogs = map[string]string{}
	y.data = map[string]*data{}
	y.states = map[string]state{"": {}}
	y.census = census{slots: map[slot][]*instance{}, scheduled: map[string]bool{}}
	y.outside.unlabelled = map[string]bool{}
	y.outside.mounted = map[string]bool{}
	for _, m := range c.machines {
		y.equip(m)
	}
	y.startWithReceiver()
	return y
}

// equip connects a new machine to the programs, the ledger and the receiver of the year.
func (y *year) equip(m *machine) {
	_, err := m.Volumes.MakeVolume(y.t.Context(), api.NamedVolume(runtime.EngineVolume, ""), 0) // has the views of copies
	y.must(err)

	m.Engine.Script = behaviour
	m.Volumes.Started = func(id string, spec runtime.Spec, mounts []peertest.Mount) {
		own := peertest.Mount{Type: "container", Source: id, Target: "/", Dir: m.Volumes.FilesOf(id)}
		y.noteStart(&container{m, id, spec, append(slices.Clip(mounts), own), time.Now()})
	}

	m.Configure = func(cfg *peer.Config) {
		m.configure(cfg)
		cfg.Webhooks = uplink{y, m}
		cfg.DialContainer = m.dialContainer
	}
}

// live plays a script to its end, or to the first finding.
func (y *year) live(script func(*year)) (found *finding) {
	defer func() {
		switch r := recover().(type) {
		case nil:
		case *finding:
			found = r
		default:
			panic(r)
		}
		if y.t.Failed() && !*keepGoing || testing.Verbose() {
			y.t.Log(y.story.String())
		}
	}()
	script(y)
	y.finish()
	y.absence()
	return nil
}

// report ends the year with a finding, unless -ignore names the check or -keep-going is set.
func (y *year) report(c check, format string, args ...any) {
	if y.ignores(c) {
		return
	}
	y.tell("FAILED: check %q: %s", c, fmt.Sprintf(format, args...))
	if *keepGoing && y.seed != 0 { // scripts have no seed, and some expect a finding
		y.failed = append(y.failed, c)
		y.t.Errorf("seed %d: check %q: %s", y.seed, c, fmt.Sprintf(format, args...))
		return
	}

	for _, line := range []string{"orch ps", "orch volume ls", "orch status"} {
		if m := y.asked(); m != nil {
			shown := y.newCall(m, line)
			y.launch(shown)
			<-shown.done
		}
	}
	panic(&finding{c, fmt.Sprintf(format, args...), y.story.String()})
}

// ignores reports whether a check fails this year no more.
func (y *year) ignores(c check) bool {
	return slices.Contains(y.failed, c) || slices.Contains(strings.Split(*ignored, ","), string(c))
}

// clock formats a time as the story does.
func clock(at time.Time) string { return at.UTC().Format("15:04:05.0") }

// tell adds to the story of the year. Any goroutine may call it.
func (y *year) tell(format string, args ...any) {
	text := strings.ReplaceAll(strings.TrimSpace(fmt.Sprintf(format, args...)), "\n", "\n            | ")
	fmt.Fprintf(&y.story, "%s  %s\n", clock(time.Now()), text)
}

// transcript is a text to which several goroutines write.
type transcript struct {
	mu   sync.Mutex
	text strings.Builder
}

func (t *transcript) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.text.Write(b)
}

func (t *transcript) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.text.String()
}

// shorten leaves out ever smaller runs of steps, as long as the rest fails.
func shorten(steps []string, fails func([]string) bool) []string {
	for size := max(1, len(steps)/3); size > 0; size /= 2 {
		for end := len(steps); end > 0; end -= size {
			fewer := slices.Concat(steps[:max(0, end-size)], steps[end:])
			if fails(fewer) {
				steps = fewer
			}
		}
	}
	return steps
}

func TestShortenKeepsTheStepsThatMatter(t *testing.T) {
	got := shorten(strings.Split("abcdefghijklm", ""), func(s []string) bool {
		return slices.Contains(s, "c") && slices.Contains(s, "k")
	})
	if want := []string{"c", "k"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestScriptWithAMoveAndAFailover(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		y.play(`
			orch run --name a -v va:/va --copies 1 --copy-every 10s --failover-after 1m app:1
			wait 20s`)
		from, to := y.homeOf("va"), y.copiesOf("va")[0]
		y.do("orch move a.0 %s", to).want(0, "copies its data")
		y.do("orch run --like a -- sleep 3").want(0)
		y.do("wait 30s")
		y.do("crash %s", to)
		y.wantAlert(api.AlertNodeAway, to.Name)
		y.wantOn("a", from)
	})
}
