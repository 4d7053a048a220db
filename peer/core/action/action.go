package action

import "fmt"

// An Action is one step that a node should take. It is a plain value, which can be printed, compared and executed.
type Action interface {
	fmt.Stringer
}
