package year

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
)

// apart has the job a write to va on m1, and then also mount vb, which has data on m2.
func (y *year) apart(flags string) {
	y.play(`
		orch volume create va --node m1
		orch volume create vb --node m2
		orch run --name fill --type batch -v vb:/vb fill:1 sleep 1
		orch rm fill`)
	y.do("orch run --name a -v va:/va -p 5003:80 %sa:1", flags).want(0)
	y.do("wait 15s")
	y.do("orch update a -v va:/va -v vb:/vb -d")
}

// wantHome ends the year unless the volumes have that home now.
func (y *year) wantHome(want string, volumes ...string) {
	for _, name := range volumes {
		if got := y.viewOf(y.asked()).home(name); got != want {
			y.report(checkScript, "got %s on %q, want it on %s", name, got, want)
		}
	}
}

func TestMoveBringsVolumesTogether(t *testing.T) {
	for _, to := range []string{"m1", "m2", "m3"} {
		for _, flags := range []string{"", "--copies 1 --copy-every 10s "} {
			t.Run(flags+to, func(t *testing.T) {
				inYear(t, setup{machines: 3}, func(y *year) {
					y.apart(flags)
					y.do("orch move a.0").want(4, "specify a target node")
					y.do("orch move a.0 %s", to).want(0, "copies its data")
					y.wantHome(to, "va", "vb")
					y.wantOn("a", y.named(to))
				})
			})
		}
	}
}

func TestMoveTakesACopyOnlyOfWhatIsAway(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		y.apart("--copies 2 --copy-every 10s --failover-after 1m ")
		y.do("crash m1")
		y.do("wait 20s")
		y.do("orch move a.0 m3 -d").want(0, "in the copy on", "copies its data")
		y.wantOn("a", y.named("m3"))
	})
}

func TestMoveSendsTheVolume(t *testing.T) {
	for name, script := range map[string]string{
		"beside a directory": "orch run --name a -v va:/va -v $SRV/files:/files a:1",
		"of a job that has run once": `
			orch run --name a --type batch --restart no -v va:/va a:1 sleep 1
			orch run --name b -v va:/va b:1`,
		"while old scratch is away": `
			orch run --name a -v va:/va -v cache:/cache --scratch /cache a:1
			orch move a.0 m2
			kill m1
			wait 20s`,
		"after a move to its home": `
			orch run --name a -v va:/va a:1
			orch stop a
			orch move a.0 m1`,
	} {
		t.Run(name, func(t *testing.T) {
			inYear(t, setup{machines: 3}, func(y *year) {
				y.do("orch volume create va --node m1")
				y.play(script)
				y.do("orch move a.0 m3").want(0, "copies its data")
				y.wantHome("m3", "va")
				y.do("orch restart a").want(0)
			})
		})
	}
}

func TestMoveOfAStoppedJobSaysWhyItFails(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		y.do("orch run --name a -v va:/va --constraint node.hostname==m1 a:1")
		y.do("orch stop a")
		y.do("orch move a.0 m2").want(5, "constraint", "to cancel the move, run: orch move a.0 m1")
		y.do("orch move a.0 m1").want(0, "stays on m1")
	})
}

func TestNewJobWaitsForItsData(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		y.do("orch volume create va --node m1")
		y.do("orch run --name a -v va:/va --constraint node.hostname!=m1 a:1").want(5, "orch move a.0 NODE")
		y.wantAlert(api.AlertTaskUnserved, "m1 has volume va")
		y.do("orch move a.0 m2").want(0)
	})
}

func TestMoveOfRemovedJobKeepsTheDataOfOthers(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		y.play(`
			orch volume create va --node m3
			orch run --name a -v va:/va a:1
			orch run --name b -v va:/va:ro b:1
			orch rm b
			crash m3
			wait 1m`)
		for _, args := range []string{"b.0", "b.0 m1", "b.0 m1 --without-data"} {
			y.do("m1: orch move %s", args).want(4, "orch ps a")
		}

		y.do("boot m3")
		y.wantOn("a", y.named("m3"))
	})
}
