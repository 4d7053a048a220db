package year

import (
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
)

func TestFailoverOutranksTheOldHome(t *testing.T) {
	for name, late := range map[string]string{
		"more copies":      "HOME: orch update a --copies 2 -d",
		"run anew":         "HOME: orch rm a -d &\nHOME: orch run --name a -v va:/va --copies 1 " + soon + " -d a:1",
		"its copy removed": "HOME: orch volume rm va --node COPY",
	} {
		t.Run(name, func(t *testing.T) {
			inYear(t, setup{machines: 3}, func(y *year) {
				home := slices.MaxFunc(y.machines, func(a, b *machine) int { // its stamps win a tie
					return strings.Compare(string(a.ID), string(b.ID))
				})
				to := y.runCopied(home)
				y.do("isolate %s", home)
				y.play(strings.NewReplacer("HOME", home.Name, "COPY", to.Name).Replace(late))
				y.wantOn("a", to)
				y.do("boot %s", home)
				y.expect("the old home is a copy", func() bool { return slices.Contains(y.copiesOf("va"), home) })
				y.expect("its late writes are set aside", func() bool { return len(y.events(api.EventVolumeSetAside)) > 0 })
				y.do("orch move a.0 %s", home).want(0, "copies its data")
			})
		})
	}
}

// The old home completes the group at once, so it records a new copy on the node that is about to take over.
func TestFailoverOutranksACopyThatWasRemovedAndMadeAgain(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		to := y.runCopied(y.named("m1"))
		y.do("orch update a -v va:/va -v vb:/vb").want(0)
		y.wantCopies("vb", 1)
		y.do("isolate m1")
		y.do("m1: orch volume rm va --node %s", to).want(0)
		y.wantOn("a", to)
		y.do("boot m1")
		y.expect("va stays where its task runs", func() bool { return y.homeOf("va") == to })
		y.do("orch move a.0 m1").want(0)
	})
}

// A volume that orch did not create is never deleted, so its removal gets no confirmation from its node.
func TestFailoverOutranksTheRemovalOfAnAdoptedCopy(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		y.play(`
			write m1 va
			orch run --name a -v va:/va a:1
			orch move a.0 m3
			orch node cordon m2
			orch update a -v va:/va -v vb:/vb --copies 1 ` + soon)
		y.wantCopies("va", 1)
		y.wantCopies("vb", 1)

		y.do("isolate m3")
		y.do("m3: orch volume rm va --node m1").want(0)
		y.wantOn("a", y.named("m1"))
		y.do("boot m3")
		y.expect("the old primary is a copy", func() bool { return slices.Contains(y.copiesOf("va"), y.named("m3")) })
		y.expect("va stays where its task runs", func() bool { return y.homeOf("va") == y.named("m1") })
	})
}
