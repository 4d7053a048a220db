// Package flow runs work of several steps as a coroutine, so that the core can wait for an engine or another node without a
// goroutine, lock or clock of its own.
//
// The body of a [Flow] calls [Flow.Do] for each effect. Whoever executes the flow calls [Flow.Resume], executes the effect that it
// returns, and calls Resume again with the error, until it returns nil. The core may change during each effect, so after Do the body
// must check again what it relies on. A Flow is not safe for concurrent use: a node calls its methods under the lock of the core.
package flow
