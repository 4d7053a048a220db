// Package rpc carries requests from one node to another, and the responses back.
//
// Each kind of request is an [Op], and ops.go lists them all. A node sends a request with [Op.Call] or [Op.Stream], and serves it with the
// function that it gave to [Op.Handle] or [Op.HandleStream]. A node may also call itself, so the caller need not know whether the target is
// local.
//
// A libp2p stream carries one request, and then responses until one is marked as the last. Each is one JSON object: the fields of a
// request follow "op", and those of a response follow "error" and "last". Nodes of different releases call each other, so the names of
// operations and of JSON fields never change.
//
// User requests use separate protocols, so they cannot exhaust the streams that nodes need for their own work.
package rpc
