// Package rest implements the HTTP server and Go client of the orch API. [Server] exposes an [api.Service] over HTTP, and [Client]
// implements the same interface by calling a Server. Both share the route definitions (route.go) and the format of error responses
// (problem.go). Each feature's file declares its routes and their permissions.
//
// Bodies are the JSON encoding of the types in package api. Errors are RFC 9457 problem details with an error code, and never have a 2xx
// status. Responses identify the responding node, unless authentication failed.
//
// The server decodes bodies strictly and reports all field errors at once. Ignoring a misspelt field would store a job that the user did
// not intend. To keep web pages from using the API on the browser's host, the server checks the Host and Origin headers and requires the
// content type application/json.
//
// Two routes run a command in a task. A POST request streams the output (exec.go). A WebSocket also supports input, a terminal and signals
// (attach.go).
//
// The client resends a write only if the write has an idempotency key. Before sending a token to a local server, the client checks which
// user owns the server process (trust.go).
package rest
