// Package rest carries an [api.Service] over HTTP. [Server] answers requests with a Service, and
// [Client] is a Service that sends its calls to a Server. Both use the same routes (route.go), each
// declared with its rights in the file of its feature, and one table of error codes and statuses (problem.go).
//
// The JSON is that of package api. An error is an RFC 9457 problem with a code, and its status is
// never 2xx. Every response names the node that gave it, unless the client has not sent the token
// that the node wants.
//
// The server decodes bodies strictly and reports all faults at once: if it ignored a misspelt
// field, it would store a job that nobody asked for. A web page must not be able to use the API of
// the machine on which somebody reads it. That is why the server checks the headers Host and
// Origin, and wants bodies to be application/json.
//
// A command in a task has two routes: a POST answers with its output (exec.go), and a WebSocket also
// has input, a terminal and signals (attach.go).
//
// The client sends a write a second time only if the write has an idempotency key. Before it sends
// a token to a server on its own machine, it checks whose program that is (trust.go).
package rest
