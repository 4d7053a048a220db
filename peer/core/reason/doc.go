// Package reason has the sentences in which users read why something is as it is: why a slot waits, a container stops, or a node
// declines a task.
//
// A [Reason] is a [Code] with the facts of the case. Code in the core decides by [Reason.Is], so that the wording can change
// without a change of behaviour. Where a sentence is stored or sent, its [Kind] goes with it, and the reader decides by that.
// Releases up to 0.3.0 know no kinds, and read the beginnings of some sentences. These must stay, and a test pins them.
//
// The codes are in the files words_*.go, by subject. No other file of the core names commands. The sentences use the words
// that users know, such as "copy" for a replica and "cluster state" for the table. Many are fragments that follow the name of a task
// or node, or that become a fact of another reason, so check the callers before you change the grammar of one.
package reason
