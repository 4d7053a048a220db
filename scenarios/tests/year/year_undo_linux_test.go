package year

// This file has an operator who deletes the wrong data, and checks that each deletion can be undone.

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
)

const checkUndo check = "undo" // a deleting command prints a line on stderr that restores the same files

var mistakesEvery = flag.Uint64("mistakes-every", 5, "one in how many years ends with an operator's mistakes")

// restoreHint matches the volume, the node, the command without the new name, and that name.
var restoreHint = regexp.MustCompile(`To restore (?:volume|the outdated volume|the copy of) (\S+) on (\S+) within 24 hours: (orch volume restore \S+) --as (\S+)`)

// An atStake is a listed volume or copy before a command that may delete it.
type atStake struct {
	api.VolumeCopy
	on  *machine
	dir string
	log string // the writes that a restore has to bring back
}

// An undo is a printed restore command that has not been run yet.
type undo struct {
	*atStake
	by          *call
	command, as string
	mayStay     bool // the command could not know whether this data would be deleted
}

// noteStakes notes what each volume and copy has before a command that may delete some.
func (y *year) noteStakes(c *call) {
	if c.verb != "volume rm" && !c.has("--volumes") && !c.has("--copies") && !c.mayDeploy() && c.verb != "rollback" {
		return
	}

	for _, entry := range c.before.volumes {
		m := y.named(entry.NodeName)
		if m == nil {
			continue
		}

		stake := &atStake{VolumeCopy: entry, on: m, dir: m.Volumes.DirOf(entry.Name)}
		if !entry.Copy {
			stake.log = y.filesOn(m, entry.Name)[logFile]
		} else if d := y.dataNamed(entry.Name); entry.Shows != nil && d.judged() && !d.harmed && d.since.Before(*entry.Shows) {
			stake.log = y.asOf(d.newest, entry.Shows.Add(-time.Second))
		}
		c.stakes = append(c.stakes, stake)
	}
}

// noteUndos notes the restore commands that c has printed, and checks that it has deleted nothing in silence.
func (y *year) noteUndos(c *call) {
	hints := restoreHint.FindAllStringSubmatch(c.stderr.String(), -1)
	for _, stake := range c.stakes {
		// A task keeps writing until the command has stopped it.
		last := y.lastLogs[stake.dir]
		if !stake.Copy && !c.contested() && y.states[last].since.After(c.began) {
			stake.log = last
		}

		i := slices.IndexFunc(hints, func(hint []string) bool { return hint[1] == stake.Name && hint[2] == stake.NodeName })
		if i >= 0 && c.code == 0 {
			mayStay := c.contested() || !y.calmSince(c.began)
			y.undos = append(y.undos, undo{stake, c, hints[i][3], hints[i][4], mayStay})
		}
		if i >= 0 || stake.Copy || stake.LateWrites || stake.log == "" || c.contested() {
			continue
		}

		subject := fmt.Sprintf("volume %s on %s", stake.Name, stake.NodeName)
		warned := c.says("unknown whether") || c.says("deleting "+subject+" is final")
		if !warned && stake.on.Volumes.DirOf(stake.Name) == "" && len(y.logsIn(stake.dir)) == 0 {
			y.report(checkUndo, "%s has deleted %s, and printed no way to restore it", c.line, subject)
		}
	}
}

// undoDeletions runs the printed restore commands whose machines are well, and compares the files.
func (y *year) undoDeletions() {
	if len(y.undos) == 0 || !y.until(2*news, func() bool { return y.wellSince(time.Now()) }) {
		return
	}

	due := y.undos
	y.undos = nil
	for _, u := range slices.Backward(due) {
		if !u.on.gone && u.on.setBackTo.IsZero() {
			y.undoDeletion(u)
		}
	}
}

func (y *year) undoDeletion(u undo) {
	v := y.viewOf(y.asked())
	if u.mayStay && !y.isDeleted(u) {
		stays := slices.ContainsFunc(v.entries(u.Name), func(e api.VolumeCopy) bool { return e.NodeName == u.NodeName })
		setAside := covers(y.logsIn(u.on.disk(), u.on.Volumes.OwnDir("")), u.log)
		if stays || setAside || y.dataNamed(u.Name).harmed {
			return
		}
	}

	// A restore overwrites nothing, so the operator needs another name if a later step, or the other side of a partition, has taken this one.
	reused := slices.ContainsFunc(v.entries(u.as), func(e api.VolumeCopy) bool {
		m := y.named(e.NodeName)
		return e.CreatedAt.After(u.by.began) || m != nil && m != u.on && m.troubled(u.by.began, u.by.began)
	})
	if reused || y.outside.hasWritten(u.on, u.as) {
		y.restores++
		u.as = fmt.Sprint(restored, y.restores)
	}

	c := y.command(y.asked(), u.command+" --as "+u.as)
	got := y.filesOn(u.on, u.as)

	// A copy gets a last update before it is deleted. By then, a program of the same deploy may have replaced the log.
	firstWrite, _, _ := strings.Cut(got[logFile], " ")
	replaced := u.Copy && y.states[firstWrite+" "].since.After(u.by.began)
	if c.code != 0 || !y.wasWritten(got) || !replaced && !strings.HasPrefix(got[logFile], u.log) {
		y.report(checkUndo, "after %s, %s exits with %d and restores %v, want %v", u.by.line, c.line, c.code, got, y.states[u.log].files)
	}

	// The next task has to find the restored data.
	if d := y.dataNamed(u.as); u.as == u.Name && d.home == nil && c.code == 0 {
		d.settle(u.on, got[logFile])
	}
}

// isDeleted reports whether the data that u would restore is listed as deleted.
func (y *year) isDeleted(u undo) bool {
	all, err := y.asked().Agent.DeletedVolumes(y.t.Context())
	y.must(err)
	return slices.ContainsFunc(all.Volumes, func(deleted api.DeletedVolume) bool { return strings.HasSuffix(u.command, deleted.Name) })
}

// The parts of the mistakes.
const (
	mistakenFile = `{services: {db: {image: "pg:1", volumes: ["store:/data"], x-orch-copies: 1, x-orch-copy-every: 10s, ` +
		`x-orch-failover-after: 1m}}, volumes: {store: {}}}`
	redeploy   = "\nm1: orch deploy $SRV/shop/compose.yaml -p shop --prune\n"
	deployShop = "compose shop " + mistakenFile + redeploy + "wait 12s\n"
)

// mistakes has the steps of each mistake. $NODE is any machine, and $LATER is what happens before the operator notices.
var mistakes = map[string]string{
	"wrong node": `
		orch volume create vd --node m1
		orch run --name d -v vd:/vd d:1
		orch move d.0 $NODE
		orch rm d
		orch volume rm vd --node $NODE
		$LATER
		undo
		orch run --name d -v vd:/vd d:1`,
	"wrong project": deployShop + `
		$NODE: orch rm -p shop --volumes
		$LATER
		undo` + redeploy,
	"wrong directory": deployShop + `
		m1: orch compose down ` + ofShop + `
		compose wiki ` + mistakenFile + `
		$NODE: orch compose down --volumes --file $SRV/wiki/compose.yaml --project-name shop
		$LATER
		undo` + redeploy,
	"renamed service": deployShop + "compose shop " + strings.Replace(mistakenFile, "db:", "app:", 1) + redeploy + `
		m1: orch compose down --volumes ` + ofShop + redeploy + `
		$LATER
		undo`,
	"renamed project": deployShop + `
		m1: orch compose down ` + ofShop + `
		orch run --name news -v shop_store:/data db:1
		orch rm news
		$NODE: orch compose down --volumes --project-name shop
		$LATER
		undo
		orch run --name news -v shop_store:/data db:1`,
	"fewer copies": `
		orch run --name e -v ve:/ve --copies 2 --copy-every 10s --failover-after 1m e:1
		wait 20s
		$NODE: orch update e --copies 1
		$LATER
		undo`,
}

// drawMistake ends some years with a mistake. It has its own random numbers, so that the other steps of a seed stay the same.
func (y *year) drawMistake() {
	if y.seed%*mistakesEvery != 3%*mistakesEvery {
		return
	}

	d := y.dice(rand.New(rand.NewPCG(y.seed, 1<<47)))
	later := d.of("", "wait 30s", "powercut 1m", "crash m1\nboot m1")
	steps := mistakes[d.of(slices.Sorted(maps.Keys(mistakes))...)]
	if len(d.up) > 0 {
		y.play(strings.NewReplacer("$NODE", d.of(d.up...), "$LATER", later).Replace(steps))
	}
}

func TestMistakesCanBeUndone(t *testing.T) {
	for name, steps := range mistakes {
		t.Run(name, func(t *testing.T) {
			inYear(t, setup{machines: 3}, func(y *year) {
				y.play(strings.NewReplacer("$NODE", "m2", "$LATER", "powercut 1m").Replace(steps))
				if !slices.ContainsFunc(y.history, func(c *call) bool { return c.verb == "volume restore" }) {
					y.report(checkScript, "got no restore, want at least one")
				}
				y.last.want(0)
			})
		})
	}
}
