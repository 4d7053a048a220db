// Package wording replaces outdated phrases in the messages of nodes, for display by commands, the dashboard and notifications.
//
// Released nodes and clients search some messages for a fixed phrase, so nodes must keep sending those phrases. JSON and CSV output
// keeps them too.
package wording

import "strings"

var outdatedPhrases = strings.NewReplacer(
	"may have writes that the new home lacks", "may have writes that the new primary lacks",
	"no copy is whole of ", "there is no intact copy of ",
	"still runs as far as is known: ", "presumed running: ",
	"waits for the disk of its data: ", "waiting for its data disk: ",
	"waits for the network of ", "waiting for the network of ",
	"waits until it reaches enough other machines: ", "waiting for a quorum of nodes: ",
	" does not know the question ", " does not support the operation ",
)

// Current returns the message in current wording. Do not use it on the output of tasks, or on text that a program will read.
func Current(message string) string { return outdatedPhrases.Replace(message) }
