package console

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// AgentEnvFile returns the path of the file from which the agent that systemd runs takes its flags, as environment variables.
func (env *Env) AgentEnvFile() string { return cmp.Or(env.AgentFile, "/etc/orch/env") }

// ReloadVerb returns the command of systemctl that has an agent of that version start anew with its settings, if possible without ending
// connections.
func ReloadVerb(version string) string {
	if CompareVersions(version, "0.5.0") < 0 {
		return "restart"
	}
	return "reload-or-restart" // its unit may be that of an earlier release
}

// ReloadCommand returns the command line with [ReloadVerb], for hints.
func ReloadCommand(version string) string { return "systemctl " + ReloadVerb(version) + " orch" }

// CompareVersions compares the first three numbers of two versions, and returns -1, 0 or 1. So 0.4.0-dev equals 0.4.0.
func CompareVersions(a, b string) int {
	numbers := func(version string) []int {
		n := make([]int, 3)
		_, _ = fmt.Sscanf(strings.TrimPrefix(version, "v"), "%d.%d.%d", &n[0], &n[1], &n[2]) // those that are missing are 0
		return n
	}
	return slices.Compare(numbers(a), numbers(b))
}
