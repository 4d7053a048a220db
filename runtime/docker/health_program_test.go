package docker_test

import (
	"testing"

	"github.com/exitae337/orchestergo/runtime/docker"
)

// TestProgramNotFound reads what checks write when they fail, as the engine and several shells put it.
func TestProgramNotFound(t *testing.T) {
	for _, tt := range []struct {
		code         int
		output, want string
	}{
		{
			-1,
			`OCI runtime exec failed: exec failed: unable to start container process: exec: "curl": executable file not found in $PATH: unknown`,
			"curl",
		},
		{
			-1,
			`OCI runtime exec failed: exec failed: container_linux.go:380: starting container process caused: exec: "/bin/sh": stat /bin/sh: no such file or directory: unknown`,
			"/bin/sh",
		},
		{-1, `OCI runtime exec failed: exec failed: unable to start container process: exec: "/check": permission denied: unknown`, ""},
		{1, "/bin/sh: 1: curl: not found\n", "curl"},
		{1, "/bin/sh: curl: not found\n", "curl"},
		{127, "/bin/sh: line 1: curl: command not found\n", "curl"},
		{127, "/usr/bin/check: line 3: nc: not found\n", "nc"},
		{1, "/bin/sh: 1: curl: not found\n/bin/sh: 1: wget: not found\n", "wget"},
		{1, "/bin/sh: curl: not found\nwget: can't connect to remote host: Connection refused\n", ""},
		{0, "/bin/sh: curl: not found\n", ""},
		{1, "404 not found\n", ""},
		{1, "table: users: not found\n", ""},
		{1, "", ""},
	} {
		if got := docker.ProgramNotFound(tt.code, tt.output); got != tt.want {
			t.Errorf("code %d, %q: got %q, want %q", tt.code, tt.output, got, tt.want)
		}
	}
}
