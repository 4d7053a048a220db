package experiment

import (
	"embed"
)

//go:embed builtin/*.yaml
var builtin embed.FS

// BuiltIn returns the names of the experiments that come with orch, in the order in which they are listed.
func BuiltIn() []string {
	return []string{
		"one-dies", "all-but-one", "asked-dies", "half-and-half", "rolling-restart", "weekend-away", "relay-dies", "rebalance", "half-is-lost",
		"many-die", "visitors-unplug", "visitors-split", "rising-load", "large-node-dies",
	}
}

// Text returns the file of an experiment that comes with orch, and whether there is one of that name.
func Text(name string) (string, bool) {
	b, err := builtin.ReadFile("builtin/" + name + ".yaml")
	return string(b), err == nil
}
