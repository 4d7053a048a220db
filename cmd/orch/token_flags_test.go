package main

import (
	"strings"
	"testing"
)

func TestAPIFlagBeforeTokenRotate(t *testing.T) {
	for _, line := range []string{"--api n1:7070 token rotate --yes", "token --api n1:7070 rotate --yes", "token rotate --api n1:7070 --yes"} {
		cmd, rest, err := newRoot(&Env{Getenv: func(string) string { return "" }}).Find(joinAPI(strings.Fields(line)))
		if err == nil {
			err = cmd.ParseFlags(rest)
		}
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		if at, _ := cmd.Flags().GetString("api"); cmd.Name() != "rotate" || at != "n1:7070" || cmd.Flags().NArg() > 0 {
			t.Errorf("%s: got the command %s for %q with %q, want rotate for n1:7070", line, cmd.Name(), at, cmd.Flags().Args())
		}
	}
}
