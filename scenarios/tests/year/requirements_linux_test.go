package year

// This file tests copies on nodes that can no longer run their job.

import (
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
)

// runWithCopyOnM2 runs the job a on m1, with its copy on m2.
func (y *year) runWithCopyOnM2() {
	y.do("orch node cordon m3").want(0)
	y.runCopied(y.named("m1"))
	y.do("orch node resume m3").want(0)
}

func TestCopyFollowsTheRequirementsOfItsJob(t *testing.T) {
	for _, flags := range []string{"--privileged", "--cap-add SYS_ADMIN", "--constraint node.name!=m2"} {
		t.Run(flags, func(t *testing.T) {
			inYear(t, setup{machines: 3, allow: map[string][]string{"m2": nil}}, func(y *year) {
				y.runWithCopyOnM2()
				y.do("orch update a %s", flags).want(0)
				y.wantCopies("va", 2)
				y.expect("only the copy on m2 is called extra", func() bool {
					return !slices.ContainsFunc(y.viewOf(y.asked()).copies("va"), func(e api.VolumeCopy) bool {
						return strings.Contains(e.Reason, "orch volume rm") != (e.NodeName == "m2")
					})
				})

				y.do("isolate m1")
				y.wantOn("a", y.named("m3"))
			})
		})
	}
}

func TestCopyThatCannotTakeOverHasAnAlert(t *testing.T) {
	s := setup{machines: 3, allow: map[string][]string{"m2": nil, "m3": nil}}
	inYear(t, s, func(y *year) {
		y.runWithCopyOnM2()
		y.do("orch update a --privileged").want(0)
		y.wantAlert(api.AlertCopyMissing, "privileged")
		y.wantCopies("va", 1) // the copy is still updated

		y.do("allow m2 privileged")
		y.wantNoAlert(api.AlertCopyMissing)
	})
}
