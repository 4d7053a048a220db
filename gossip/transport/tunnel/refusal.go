package tunnel

import (
	"errors"
	"fmt"
	"syscall"
)

// Refusal is an error that says why a node does not connect another to one of its tasks. It is sent
// as one byte.
type Refusal byte

// The reasons. After [Busy], another node may still have room; after all others, another task may
// answer.
const (
	connected Refusal = iota
	NoTask            // the node has no such task
	Refused           // the task does not listen on the port
	Busy              // too many connections are being proxied already
	Unreached         // the task did not answer, or the node could not reach it
)

func (r Refusal) Error() string {
	switch r {
	case NoTask:
		return "the node has no such task"
	case Refused:
		return "the task does not listen on this port"
	case Busy:
		return fmt.Sprintf("too many connections between the tasks of two nodes (limit: %d in each direction, %d across all nodes); "+
			"the client with the most connections is refused first", maxToNode, maxTotal)
	case Unreached:
		return "the node timed out connecting to the task"
	}
	return fmt.Sprintf("the node refused the connection for a reason unknown to this version of orch (%d)", byte(r))
}

// refusalOf returns the reason for an error of Accept.
func refusalOf(err error) Refusal {
	var r Refusal
	switch {
	case err == nil:
		return connected
	case errors.As(err, &r) && r != connected:
		return r
	case errors.Is(err, syscall.ECONNREFUSED):
		return Refused
	}
	return Unreached
}
