package nodes_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

func TestGuidesAreComparedByShape(t *testing.T) {
	const output = "pulling\nweb.0   running   third   1m2s   9f31c2e\nweb   2/2\n"
	for shown, want := range map[string]string{
		"web.0 running first 5s 4be0a11|web 2/2": "",
		"web 2/2|pulling":                        "pulling",
		"web 1/2":                                "web 1/2",
		"web.0 failed first 5s 4be0a11":          "web.0 failed first 5s 4be0a11",
	} {
		if got := rig.FirstMissing(strings.Split(shown, "|"), output); got != want {
			t.Errorf("firstMissing(%q) = %q, want %q", shown, got, want)
		}
	}
}
