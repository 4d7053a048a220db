// Package flow runs work of several steps as a coroutine, so that the core can wait for an engine or another node without a
// goroutine, lock or clock of its own.
//
// The body of a [Flow] calls [Flow.Do] for each effect, which is one step of I/O. The executor calls [Flow.Resume], performs the
// returned effect, and passes the effect's error to the next Resume, until Resume returns nil. The core's state can change during any
// effect, so the body must recheck its assumptions after Do. A Flow is not safe for concurrent use: a node calls its methods under the
// core's lock.
package flow
