package year

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// soon has the flags for the shortest times of copies.
const soon = "--copy-every 10s --failover-after 1m"

// runCopied runs the job a with the volume va on home, and returns the machine with its one copy.
func (y *year) runCopied(home *machine) *machine {
	y.do("orch volume create va --node %s", home).want(0)
	y.do("orch run --name a -v va:/va --copies 1 %s a:1", soon).want(0)
	y.wantCopies("va", 1)
	return y.copiesOf("va")[0]
}

// wantCopies waits until a volume has n copies, all of a moment that is still to come.
func (y *year) wantCopies(name string, n int) {
	y.wait(copyEvery)
	from := time.Now()
	y.expect(fmt.Sprintf("%s has %d current copies", name, n), func() bool {
		all := y.viewOf(y.asked()).copies(name)
		return len(all) == n && !slices.ContainsFunc(all, func(e api.VolumeCopy) bool { return e.Shows.Before(from) })
	})
}

func TestCopiesBelongToTheVolume(t *testing.T) {
	for name, script := range map[string]string{
		"no job":          "orch rm a",
		"one-off command": "orch run --like a -- sleep 290 &",
		"stuck move":      "orch node cordon m2\norch node cordon m3\norch node drain m1 -d",
		"bound neighbour": "orch run --name b -v va:/va -v vb:/vb --constraint node.hostname==m1 b:1",
		"not mounted":     "orch update a -v vb:/vb\norch update a --copies 0\norch update a -v va:/va",
	} {
		t.Run(name, func(t *testing.T) {
			inYear(t, setup{machines: 3}, func(y *year) {
				y.runCopied(y.named("m1"))
				y.play(script)
				y.wantCopies("va", 1)
			})
		})
	}
}

func TestCopiesOutlastTheirJobUntilTheyAreRemoved(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		to := y.runCopied(y.named("m1"))
		y.play(`
			orch rm a
			orch run --name a -v va:/va a:1
			wait 90s`)
		y.do("orch run --name backup --type batch --restart no -v va@copy:/in:ro backup:1 sleep 5").want(0)
		for _, m := range y.machines[1:] {
			if m != to { // it would get a second copy, if the new home looks before m1 is back
				y.do("orch node cordon %s", m).want(0)
			}
		}
		y.do("crash m1")
		y.wantOn("a", to)
		y.do("boot m1")
		y.wantCopies("va", 1)
		y.do("orch update a --copies 0").want(4, "orch volume rm va --node m1")
		y.do("orch volume rm va --node m1").want(0)
		y.do("wait 30s")
		y.wantCopies("va", 0)
	})
}

func TestReaderOfAnOldCopyFails(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		y.runCopied(y.named("m1"))
		y.play(`
			save m1
			wait 30s
			setback m1
			wait 90s`)
		y.do("orch run --name backup --type batch --restart no -v va@copy:/in:ro backup:1 sleep 5").
			want(6, "has not been updated since")
	})
}

func TestVolumesWithoutAJobShowOneMoment(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		y.do("orch run --name a -v va:/va -v vb:/vb --copies 1 %s a:1", soon)
		y.wantCopies("va", 1)
		to := y.copiesOf("va")[0]
		y.do("orch rm a")
		y.wantCopies("va", 1)
		y.do("crash %s", y.homeOf("va"))
		y.do("orch run --name a -v va:/va -v vb:/vb -d a:1")
		y.wantOn("a", to)
	})
}

func TestVolumeElsewhereStopsNeitherCopiesNorFailover(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		to := y.runCopied(y.named("m1"))
		y.do("orch volume create vb --node %s", to)
		y.do("orch update a -v va:/va -v vb:/vb -d")
		y.wantCopies("va", 1)
		y.do("crash m1")
		y.wantOn("a", to)
	})
}

func TestRollbackKeepsCopies(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		y.do("orch run --name a -v va:/va a:1")
		y.do("orch update a --image a:2 --copies 1 %s", soon)
		y.wantCopies("va", 1)
		y.do("orch rollback a 1").want(0, "orch update a --copies 0")
		y.wantCopies("va", 1)
		y.do("orch update a --copies 0").want(0)
		y.wantCopies("va", 0)
	})
}

func TestRemovedKeyKeepsCopies(t *testing.T) {
	for source, hint := range map[string]string{"store": "To delete them", "./data": "to delete the copies"} {
		t.Run(source, func(t *testing.T) {
			inYear(t, setup{machines: 3}, func(y *year) {
				deploy := func(key string) *call {
					y.do(`compose shop {services: {db: {image: "db:1", volumes: ["%s:/data"]%s}}, volumes: {store: {}}}`, source, key)
					return y.do("m1: orch deploy $SRV/shop/compose.yaml")
				}
				deploy(", x-orch-copies: 1").want(0)
				name := y.viewOf(y.asked()).volumes[0].Name
				y.wantCopies(name, 1)
				deploy("").want(0, "copies", hint)
				y.wantCopies(name, 1)
			})
		})
	}
}

func TestNoCopiesSetsANewerCopyAside(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		y.runCopied(y.named("m1"))
		y.play(`
			save m1
			wait 30s
			setback m1
			orch update a --copies 0`)
		y.expect("the copy is set aside", func() bool { return len(y.events(api.EventVolumeSetAside)) > 0 })
	})
}

func TestOnlyFreshCopyIsNotSpare(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		old := y.runCopied(y.named("m1"))
		y.do("crash %s", old)
		y.do("wait 11m")
		y.do("boot %s", old)
		y.expect("a copy is spare", func() bool {
			y.watch()
			return slices.ContainsFunc(y.viewOf(y.asked()).volumes, func(e api.VolumeCopy) bool {
				return strings.Contains(e.Reason, "extra copy beyond")
			})
		})
	})
}
